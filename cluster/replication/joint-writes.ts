import type { Failure } from '../rpc/index.js';
import type { Carrier, Operation } from './operation.js';

interface JointWrite {
  /** The shipments that have yet to confirm their share of the operation's writes. */
  readonly groups: Set<Carrier>;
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
   * Notes that the operation, which already has a shipment, also belongs to this one. Returns true if the
   * caller must add the operation to it, and false if that is done already or will be done after the
   * operation has run.
   */
  join(operation: Operation, group: Carrier): boolean {
    let joint = this.open.get(operation);
    if (joint === undefined) {
      if (group === operation.group) return false;
      joint = { groups: new Set([operation.group!]), failure: null };
      this.open.set(operation, joint);
    }
    if (joint.groups.has(group)) return false;
    joint.groups.add(group);
    return true;
  }

  /** Removes a shipment that has passed the operation's writes on to other shipments. */
  leave(operation: Operation, group: Carrier): void {
    this.open.get(operation)!.groups.delete(group);
  }

  /**
   * Reports one shipment's outcome for the operation. The operation ends once all its shipments have
   * reported.
   */
  end(operation: Operation, group: Carrier, failure: Failure | null): void {
    const joint = this.open.size > 0 ? this.open.get(operation) : undefined;
    if (joint === undefined) return operation.end(failure);
    joint.failure ??= failure;
    joint.groups.delete(group);
    if (joint.groups.size > 0) return;
    this.open.delete(operation);
    operation.end(joint.failure);
  }
}
