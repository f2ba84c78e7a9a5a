import { type Dropped, dropRows, neighbours } from '../../storage/indexes/index.js';
import type { RecordEntry } from '../../storage/records/index.js';
import { isSettled, Worker } from '../healing/index.js';
import { recall } from '../replication/index.js';
import { stateOf } from '../versions/index.js';
import type { MigrationWorld } from './migration-task.js';

/** Walks over the disk at once: each mostly waits for it, and for others' turns of the event loop. */
const AT_ONCE = 4;
/** What a row costs that goes: as much as this part of one that is sent, or taken. */
const DROPPED = 1;

/** What became of the rows of a slot that were to go. */
export interface Pass {
  readonly slot: number;
  dropped: number;
  /** Rows that stay with this node as a fallback. */
  hinted: number;
  /** Others that had to stay: in use, or not to be read or written now. */
  busy: number;
}

/**
 * Takes the rows of slots off this node that some replica has all of, slots that lie together on the disk in one go, at the pace at which
 * slots move. A row goes only when nothing is under way with it, and never one with a hint.
 */
export class Dropping {
  private readonly worker: Worker;
  private readonly under = new Set<number>();
  private readonly epoch: number;

  constructor(
    private readonly world: MigrationWorld,
    elapsed: () => number,
    /** The slot's turn has come; whether its rows are to go still. */
    private readonly isDue: (slot: number) => boolean,
    private readonly over: (pass: Pass) => void,
  ) {
    this.epoch = world.topology().epoch;
    this.worker = new Worker(world.pace, elapsed, AT_ONCE);
  }

  /** Its rows are going. */
  has(slot: number): boolean {
    return this.under.has(slot);
  }

  /** Slots that rise. */
  add(slots: readonly number[]): void {
    for (let at = 0; at < slots.length; ) {
      const count = neighbours(slots.slice(at), this.world.rowsIn);
      const together = slots.slice(at, at + count);
      this.worker.add((done) => {
        const due = together.filter(this.isDue);
        for (const slot of due) this.under.add(slot);
        const passes = new Map(due.map((slot) => [slot, { slot, dropped: 0, hinted: 0, busy: 0 }]));
        if (due.length === 0) done(0, 0);
        else this.drop(passes, null, done);
      });
      at += count;
    }
  }

  /** Goes on if the pace allows it: called now and then. */
  run(): void {
    this.worker.run();
  }

  private drop(
    passes: ReadonlyMap<number, Pass>,
    from: Buffer | null,
    done: (bytes: number, records: number) => void,
  ): void {
    const { store, trees, hints, forgot } = this.world;
    const mayGo = (entry: RecordEntry): boolean => {
      const pass = passes.get(entry.slot)!;
      const isHinted = hints.isHinted(entry);
      if (isHinted) pass.hinted++;
      if (isHinted || !this.isFree(entry)) return false;
      pass.dropped++;
      forgot(entry.record ?? null);
      return true;
    };
    dropRows(store, trees, [...passes.keys()], from, mayGo, (error, dropped) => {
      done(dropped.bytes, dropped.dropped * DROPPED);
      this.wentOn(passes, error, dropped);
    });
  }

  /** The ring is the one by which the slots are foreign. */
  private get isValid(): boolean {
    return this.world.topology().epoch === this.epoch;
  }

  /** Nothing is under way with it, and the slot is still foreign. */
  private isFree(entry: RecordEntry): boolean {
    if (!this.isValid || stateOf(entry).replicate !== null) return false;
    // What this disk did not take, the replicas are to see first; nobody else writes the key here any more.
    if (recall(this.world.store, entry)) return false;
    return entry.corrupt || isSettled(this.world.store, entry);
  }

  private wentOn(passes: ReadonlyMap<number, Pass>, error: Error | null, { kept, next }: Dropped): void {
    for (const slot of kept) passes.get(slot)!.busy++;
    if (error === null && next !== null && this.isValid)
      return this.worker.add((done) => this.drop(passes, next, done));
    for (const pass of passes.values()) {
      // Those with hints were counted among them.
      pass.busy += error === null ? -pass.hinted : 1;
      this.under.delete(pass.slot);
      this.over(pass);
    }
  }
}
