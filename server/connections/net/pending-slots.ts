import type { RequestKeys } from '../../../cluster/replication/index.js';

/**
 * How a command holds a slot: `exclusive` is a write of several keys, whose parts may take their time one by one, and what goes through a
 * register, in whose queue it neither overtakes what is written past it nor is overtaken. A `step` of an unsharded cluster holds all slots, against
 * everything but other steps: the register keeps their order. A `slot step` does the same with one slot of a sharded cluster.
 */
export type Hold = 'read' | 'write' | 'exclusive' | 'step' | 'slot step';

/** So many scripts that find nothing pending still go as steps: each may be the first of a burst. */
const LONE_SCRIPTS = 4;

/** A command whose effect may be still to come. */
export interface Pending {
  readonly keys: Pick<RequestKeys, 'count' | 'at'>;
  /** `PendingSlots`'s own: how it holds the slots of its keys, null where it does not, and of how many keys these are counted. */
  slotHold: Hold | null;
  countedKeys: number;
}

/** The slots of a session's commands whose effect is still to come, and whether something else may overtake them. */
export class PendingSlots {
  /** Commands, but for steps. */
  size = 0;
  steps = 0;
  /** Most clients wait for each reply: the slots of a lone command are counted only when another one asks. */
  private uncounted: Pending | null = null;
  /** Given up whenever nothing is pending: see `cluster/rpc/renew-map.ts`. */
  private counts: Map<number, { reads: number; writes: number; steps: number }> | null = null;
  /** The slot on which a script last found another command pending, and how many scripts have come there alone since. */
  private busySlot = -1;
  private loneScripts = 0;

  /** Whether a script that comes now is better a `slot step`. A step costs a journal, so only where scripts have had to wait for each other. */
  isBusy(slot: number): boolean {
    if (this.conflicts(slot, 'read') && this.conflicts(slot, 'write')) {
      this.busySlot = slot;
      this.loneScripts = 0;
    }
    return slot === this.busySlot && this.loneScripts++ < LONE_SCRIPTS;
  }

  /** True when a command on `slot` has to wait. Two reads need not, nor two writes of one key each: they take the same way. */
  conflicts(slot: number, hold: Hold): boolean {
    if (this.uncounted !== null) this.count(this.uncounted);
    this.uncounted = null;
    const count = this.counts?.get(slot);
    if (count === undefined) return false;
    if (hold === 'exclusive') return true;
    if (hold === 'slot step') return count.reads > count.steps || count.writes > count.steps;
    return hold === 'write' ? count.reads > 0 : count.writes > 0;
  }

  add(command: Pending, hold: Hold): void {
    command.slotHold = hold;
    command.countedKeys = 0;
    if (hold === 'step') this.steps++;
    else if (this.size++ === 0) this.uncounted = command;
    else this.count(command);
  }

  /** False: it was not pending. */
  remove(command: Pending): boolean {
    if (command.slotHold === null) return false;
    if (command === this.uncounted) this.uncounted = null;
    if (command.slotHold === 'step') this.steps--;
    else if (--this.size === 0) this.counts = null;
    else this.change(command, -1);
    command.slotHold = null;
    return true;
  }

  /** Keys that it reaches later, while it runs, are not counted. */
  private count(command: Pending): void {
    command.countedKeys = command.keys.count;
    this.change(command, 1);
  }

  private change({ keys, slotHold, countedKeys }: Pending, by: 1 | -1): void {
    this.counts ??= new Map();
    for (let i = 0; i < countedKeys; i++) {
      const { slot } = keys.at(i);
      let count = this.counts.get(slot);
      if (count === undefined) {
        count = { reads: 0, writes: 0, steps: 0 };
        this.counts.set(slot, count);
      }
      if (slotHold !== 'write') count.reads += by;
      if (slotHold !== 'read') count.writes += by;
      if (slotHold === 'slot step') count.steps += by;
      if (count.reads === 0 && count.writes === 0) this.counts.delete(slot);
    }
  }
}
