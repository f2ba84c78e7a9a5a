import { type RecordEntry, type RecordStore, visitRecords } from '../../storage/records/index.js';
import { afterCollecting, isCollectable } from '../../storage/values/index.js';
import { type FolderMarks, parseForgotten } from '../membership/index.js';
import type { NodeContext } from '../node-part.js';
import { type FrameReader, Message } from '../rpc/index.js';
import { digestA, digestB, stateOf } from '../versions/index.js';

/** Keys of one `TombstoneAsk`, at most. */
export const KEYS_PER_ASK = 8192;
/** Records that are read from the disk at once. Nearly all are tombstones, and short. */
export const LOADS_AT_ONCE = 1024;

/** Bits of a `TombstoneAsk`: all have agreed, so drop them; and it goes with the marks of folders, as every one must. */
export const DROP = 1;
export const MARKED = 2;

export interface VoteOptions {
  readonly marks: FolderMarks;
  /** Returns a test for the keys that clients of this node watch or read at this moment. */
  readonly keysInUse: () => (key: string) => boolean;
}

/** A tombstone that a coordinator wants to be rid of, or a record whose context it wants to prune. */
interface Asked {
  readonly db: number;
  readonly slot: number;
  readonly key: string;
  readonly a: number;
  readonly b: number;
}

/** The copy is what the disk holds: nothing about it is on its way, or in doubt. */
export function isSettled(store: RecordStore, entry: RecordEntry): boolean {
  if (entry.record === undefined || stateOf(entry).unwritten !== null) return false;
  return entry.dirtySeq <= store.committedSeq && !stateOf(entry).gated && !entry.unsettled;
}

/**
 * A replica's word on whether a tombstone may be forgotten, or a context pruned.
 *
 * Promise: after a yes this node has nothing that the record would still have to hold down, and no crash brings such a
 * thing back: either it holds the very record, synced, as a replica of the key, or it holds nothing of the key at all.
 */
export class TombstoneVote {
  constructor(
    private readonly context: NodeContext,
    private readonly options: VoteOptions,
  ) {}

  /** False: the message is garbled. */
  onAsk(peer: number, body: FrameReader): boolean {
    const request = body.u32();
    const how = body.u8();
    const count = body.u16();
    if (!body.ok || !(how & MARKED) || count > KEYS_PER_ASK) return false;
    const asked: Asked[] = [];
    for (let i = 0; i < count; i++)
      asked.push({ db: body.u8(), slot: body.u16(), key: body.latin1(), a: body.u32(), b: body.u32() });
    const drop = (how & DROP) !== 0;
    if (drop && !this.takeNote(body)) return false;
    if (!body.finished) return false;
    this.judge(peer, request, drop, asked);
    return true;
  }

  /** Of the dots and marks that come with the order to drop. False: they are garbled. */
  private takeNote(body: FrameReader): boolean {
    const count = body.u32();
    if (count * 8 > body.left) return false;
    const dots = Array.from({ length: count }, () => body.f64());
    const forgotten = parseForgotten(body.latin1());
    if (forgotten === undefined) return false;
    this.context.store.forgotten.add(dots);
    this.options.marks.learn(forgotten);
    return true;
  }

  private judge(peer: number, request: number, drop: boolean, asked: readonly Asked[]): void {
    const { store } = this.context;
    const isInUse = drop ? () => false : this.options.keysInUse();
    const verdicts: boolean[] = [];
    const visit = (entry: RecordEntry, i: number): boolean => {
      // An operation that has the entry in hand may still bring an older record of the key.
      const isFree = !isInUse(entry.key) && (drop || entry.pins === 1);
      verdicts[i] = isFree && this.agrees(entry, asked[i]);
      if (drop && verdicts[i] && entry.record != null) store.put(entry, afterCollecting(entry.record));
      return true;
    };
    const answer = (error: Error | null, mark?: number): void =>
      this.answer(peer, request, verdicts, error === null, mark);
    const visited = (): void => {
      // What has been agreed to must be so after a loss of power too: the tombstone may have come only now.
      if (drop) store.whenSettled(answer);
      else this.options.marks.advance(answer);
    };
    visitRecords(store, asked, visit, visited, false, LOADS_AT_ONCE);
  }

  private agrees(entry: RecordEntry, { a, b }: Asked): boolean {
    const { store } = this.context;
    if (!isSettled(store, entry) || this.context.topology().ring.phase !== 'stable') return false;
    const record = entry.record ?? null;
    // What has nothing cannot hand anything back.
    if (record === null) return true;
    if (this.context.topology().isReplica[entry.slot] === 0 || !isCollectable(record)) return false;
    return digestA(record, store.writers) === a && digestB(record, store.writers) === b;
  }

  private answer(
    peer: number,
    request: number,
    verdicts: readonly boolean[],
    valid: boolean,
    mark: number | undefined,
  ): void {
    const out = this.context.transport.writer(peer);
    if (out === undefined) return;
    out.begin();
    out.u8(Message.TombstoneAnswer);
    out.u32(request);
    out.u16(verdicts.length);
    for (const yes of verdicts) out.u8(yes && valid ? 1 : 0);
    if (mark !== undefined) {
      out.latin1(this.options.marks.nodeId);
      out.f64(valid ? mark : 0);
    }
    out.end();
  }
}
