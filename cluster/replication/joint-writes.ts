import type { Failure } from '../rpc/index.js';
import type { Carrier, Operation } from './operation.js';

interface JointWrite {
  /** The shipments that have yet to confirm their share of the operation's writes. */
  readonly shipments: Set<Carrier>;
  failure: Failure | null;
}

/**
 * Tracks operations whose keys have different replicas. Such an operation is in several shipments, and ends
 * when the last of them has an outcome.
 */
export class JointWrites {
  private readonly open = new Map<Operation, JointWrite>();

  has(operation: Operation): boolean {
    return this.open.size > 0 && this.open.has(operation);
  }

  /**
   * Notes that the operation, which already has a shipment, also has writes in `shipment`. Returns true if
   * the caller must call `shipment.add`. Returns false if `shipment` is the operation's first one, or was
   * joined before.
   */
  join(operation: Operation, shipment: Carrier): boolean {
    let joint = this.open.get(operation);
    if (joint === undefined) {
      if (shipment === operation.shipment) return false;
      joint = { shipments: new Set([operation.shipment!]), failure: null };
      this.open.set(operation, joint);
    }
    if (joint.shipments.has(shipment)) return false;
    joint.shipments.add(shipment);
    return true;
  }

  /** Removes a shipment that has passed the operation's writes on to other shipments. */
  leave(operation: Operation, shipment: Carrier): void {
    this.open.get(operation)!.shipments.delete(shipment);
  }

  /**
   * Reports one shipment's outcome for the operation. The operation ends once all its shipments have
   * reported.
   */
  end(operation: Operation, shipment: Carrier, failure: Failure | null): void {
    const joint = this.open.size > 0 ? this.open.get(operation) : undefined;
    if (joint === undefined) return operation.end(failure);
    joint.failure ??= failure;
    joint.shipments.delete(shipment);
    if (joint.shipments.size > 0) return;
    this.open.delete(operation);
    operation.end(joint.failure);
  }
}
