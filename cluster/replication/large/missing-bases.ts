import type { RecordEntry, RecordStore } from '../../../storage/records/index.js';
import type { KeyRecord } from '../../../storage/values/index.js';
import type { NodeContext } from '../../node-part.js';
import { AT_ONCE, Copies, type Copy, type Pace } from './copies.js';

/** Called once the peer's record is merged into ours, with the bytes exchanged. `isThere` is false if it never came. */
export type Resume = (isThere: boolean, bytes: number) => void;

/** Who waits for a fetch. */
export interface Waiter {
  readonly resume: Resume;
  /** That of a repair. A repair waits however long it takes; all others are sent away from a fetch that has outlasted their requests. */
  readonly pace?: Pace | undefined;
  /** It has a change, which builds on the peer's record also if that was chosen before. Others need a record from after they came. */
  readonly follows?: boolean;
}

interface Missing {
  readonly peer: number;
  /** Pinned. */
  readonly entry: RecordEntry;
  /** By `Clock.elapsed`. */
  readonly sinceMs: number;
  waiting: Waiter[];
  /** They came after `copy` had begun, and get a fetch of their own. */
  later: Waiter[];
  /** The repairs among both that did not begin it. A copy may have lost a message long before they came, so its failure is not theirs. */
  readonly joined: Waiter[];
  copy: Copy | undefined;
  pace: Pace;
  /** Bytes sent and received. */
  bytes: number;
  /** How often a change of the entry's record has made the copy begin anew. */
  restarts: number;
}

/** After this many restarts, a copy writes the whole collection into a new body. That takes longer, but no write can disturb it. */
const MOST_RESTARTS = 2;
/** More changes than this do not wait for a copy that has taken `CHANGES_WAIT_MS`. Hints bring them. */
const MANY_CHANGES = 64;
const CHANGES_WAIT_MS = 4000;

/**
 * Fetches large collections when a change arrives that builds on a record which this node lacks. The sender is asked
 * once for all changes that arrive before its answer. Messages between two nodes keep their order, so the answer
 * includes them all. `copies.ts` transfers the record.
 */
export class MissingBases {
  private readonly missing = new Map<string, Missing>();
  readonly copies: Copies;
  private readonly store: RecordStore;

  constructor(
    private readonly context: NodeContext,
    /** Puts what the peer has sent into the entry. */
    private readonly merge: (entry: RecordEntry, record: KeyRecord) => void,
  ) {
    this.store = context.store;
    this.copies = new Copies(context);
  }

  /** `resume` is called once the peer's record was merged into ours, which has been read. */
  ask(peer: number, entry: RecordEntry, resume: Resume, pace?: Pace): void {
    this.wait(peer, entry, { resume, pace });
  }

  wait(peer: number, { db, slot, key }: RecordEntry, waiter: Waiter): void {
    const name = nameOf(peer, db, key);
    const known = this.missing.get(name);
    if (known !== undefined) {
      // While a replica is away, quorums need this one, and so clients wait for its copy.
      const isNeeded = waiter.pace === undefined && this.context.topology().missesReplica(slot);
      if (isNeeded || waiter.pace === AT_ONCE) known.pace = AT_ONCE;
      if (waiter.pace !== undefined) known.joined.push(waiter);
      return void (known.copy?.isBegun && !waiter.follows ? known.later : known.waiting).push(waiter);
    }
    const entry = this.store.pin(db, slot, key);
    const missing = {
      peer,
      entry,
      sinceMs: this.context.clock.elapsed(),
      waiting: [waiter],
      later: [],
      joined: [],
      copy: undefined,
      pace: waiter.pace ?? AT_ONCE,
      bytes: 0,
      restarts: 0,
    };
    this.missing.set(name, missing);
    this.copy(name, missing);
  }

  private copy(name: string, missing: Missing): void {
    const { peer, entry } = missing;
    const done = (record: KeyRecord | null | undefined, bytes: number): void => {
      if (this.missing.get(name) !== missing) return;
      missing.bytes += bytes;
      if (record === undefined) this.giveUp((one) => one === missing, missing.joined);
      else this.answered(name, record);
    };
    const loaded = (): void => {
      if (this.missing.get(name) === missing) this.copy(name, missing);
    };
    const again = (wasOutdated: boolean): void => {
      if (wasOutdated) missing.restarts++;
      // Without its record all would be copied.
      if (entry.record === undefined && this.missing.get(name) === missing)
        this.store.load(entry, { loaded });
      else loaded();
    };
    const present = (): KeyRecord | null | undefined => entry.record;
    missing.copy = this.copies.start({
      peer,
      key: entry,
      base: present() ?? null,
      pace: (bytes, next) => missing.pace(bytes, next),
      done,
      again,
      ...(this.mayRestart(missing) && { present }),
    });
  }

  private mayRestart({ restarts }: Missing): boolean {
    return restarts < MOST_RESTARTS;
  }

  private answered(name: string, record: KeyRecord | null): void {
    const found = this.missing.get(name);
    if (found === undefined) return;
    this.missing.delete(name);
    if (record !== null && found.entry.record !== undefined) this.merge(found.entry, record);
    this.end(found, true, found.later);
  }

  peerDown(peer: number): void {
    this.giveUp((one) => one.peer === peer);
    this.copies.peerDown(peer);
  }

  /** Gives up on what was asked for at `limitMs` or before. */
  expire(limitMs: number): void {
    this.copies.expire(limitMs);
    for (const one of [...this.missing.values()]) {
      if (one.sinceMs <= limitMs) this.sendAway(one, ({ pace }) => pace !== undefined);
      else if (this.isCrowded(one)) this.sendAway(one, ({ follows }) => follows !== true);
    }
  }

  /** Writes that other replicas confirm do not slow their clients down, so their changes would pile up during a long copy. */
  private isCrowded({ waiting, sinceMs, entry }: Missing): boolean {
    const { clock, topology } = this.context;
    return (
      waiting.length > MANY_CHANGES &&
      clock.elapsed() - sinceMs >= CHANGES_WAIT_MS &&
      !topology().missesReplica(entry.slot)
    );
  }

  /** The fetch goes on. So little waits for it, however long it takes. */
  private sendAway(missing: Missing, isPatient: (waiter: Waiter) => boolean): void {
    const all = [...missing.waiting, ...missing.later];
    missing.waiting = missing.waiting.filter(isPatient);
    missing.later = missing.later.filter(isPatient);
    for (const waiter of all) if (!isPatient(waiter)) waiter.resume(false, 0);
  }

  private giveUp(isOver: (one: Missing) => boolean, again: readonly Waiter[] = []): void {
    for (const [name, one] of [...this.missing]) {
      if (!isOver(one) || this.missing.get(name) !== one) continue;
      this.missing.delete(name);
      this.end(one, false, again);
    }
  }

  /** `again`: those who get a fetch of their own. */
  private end(missing: Missing, isThere: boolean, again: readonly Waiter[]): void {
    const { peer, waiting, later, entry, bytes } = missing;
    const retried = new Set(again);
    for (const waiter of [...waiting, ...later]) {
      if (retried.has(waiter)) this.wait(peer, entry, waiter);
      else waiter.resume(isThere, bytes);
    }
    this.store.unpin(entry);
  }
}

function nameOf(peer: number, db: number, key: string): string {
  return `${peer} ${db} ${key}`;
}
