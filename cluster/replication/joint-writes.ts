import type { Failure } from '../rpc/index.js';
import type { Carrier, Operation } from './operation.js';

interface JointWrite {
  /** That have yet to confirm their part. */
  readonly groups: Set<Carrier>;
  failure: Failure | null;
}

/** Operations whose keys have different replicas: each is in several groups, and ends with the last of them. */
export class JointWrites {
  private readonly open = new Map<Operation, JointWrite>();

  has(operation: Operation): boolean {
    return this.open.size > 0 && this.open.has(operation);
  }

  /** The operation, which has a group, is to be in this one too. False: it is, or comes to be when it has run. */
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

  /** The group has handed its part on. */
  leave(operation: Operation, group: Carrier): void {
    this.open.get(operation)!.groups.delete(group);
  }

  /** The group's word on an operation. */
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
