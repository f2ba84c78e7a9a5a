import { ClusterLevel } from '../../../cluster/ring/index.js';
import {
  type Changes,
  type Content,
  chunked,
  inherited,
  type NewDot,
} from '../../../cluster/versions/index.js';
import {
  CHUNKS,
  ChunkedString,
  type KeyRecord,
  LargeVersion,
  patchedText,
  type RangeWrite,
  STREAM,
  STRING,
} from '../../../storage/values/index.js';
import { MARKS_DB, type ServerContext } from '../../services/call/index.js';
import { KEEP_EXPIRY, textIn, type Value } from '../../services/table/index.js';
import { FEW_EDITS, KeyAccess } from './key-access.js';

/**
 * A handler's view of a string that is stored in chunks. Reading the whole `payload` counts against
 * `max-command-memory`.
 */
class LongValue implements Value {
  readonly type = STRING;
  private whole: string | undefined;

  constructor(
    readonly chunks: ChunkedString,
    readonly expireAt: number,
    private readonly readWhole: () => string,
  ) {}

  get payload(): string {
    this.whole ??= this.readWhole();
    return this.whole;
  }
}

/**
 * Estimates the bytes that these patches write: their own length, plus one whole chunk for each chunk in
 * which a patch begins.
 */
function bytesOfChunks(patches: readonly RangeWrite[]): number {
  const firsts = new Set(patches.map(([offset]) => Math.floor(offset / CHUNKS.bytes)));
  return patches.reduce((sum, [, bytes]) => sum + bytes.length, firsts.size * CHUNKS.bytes);
}

/**
 * Whether all members of the cluster support strings stored in chunks, and moving a large value to another
 * key.
 */
export function hasChunks(server: ServerContext): boolean {
  return (server.topology()?.clusterLevel ?? 0) >= ClusterLevel.Chunks;
}

/** Adds the handler methods that change or move a large value without copying all of it. */
export abstract class LargeValues extends KeyAccess {
  /** The value of a long `SET`, read from its internal key. It replaces the value argument. */
  protected stagedValue: Value | undefined;

  override readAny(key: string, db = this.db): Value | undefined {
    const value = super.readAny(key, db);
    if (!(value instanceof LargeVersion)) return value;
    const { chunks, expireAt } = value;
    return chunks ? new LongValue(chunks, expireAt, () => this.wholeText(key, value)!) : value;
  }

  override write(key: string, payload: string, expireAt: number, db = this.db): void {
    const staged = this.stagedValue;
    if (staged?.chunks === undefined) return super.write(key, staged?.payload ?? payload, expireAt, db);
    const keeps = expireAt === KEEP_EXPIRY;
    const until = keeps ? (this.readAny(key, db)?.expireAt ?? 0) : expireAt;
    this.writeChunks(key, db, () => staged.chunks!, until, keeps ? 'value' : 'all');
  }

  patch(key: string, patches: readonly RangeWrite[], length: number, db = this.db, expireAt?: number): void {
    const value = this.read(key, db);
    const oldLength = textIn(value).length;
    let padding = length - oldLength;
    for (const patch of patches) padding -= patch[1].length;
    const isLong = Math.max(length, oldLength) > CHUNKS.above || padding > CHUNKS.abovePadding;
    if (value?.chunks === undefined && !(isLong && hasChunks(this.server))) {
      if (padding > 0) this.whole.workingSet.pad(padding);
      return this.write(key, patchedText(value?.payload ?? '', patches, length), expireAt ?? KEEP_EXPIRY, db);
    }
    const patched = (dot: NewDot): ChunkedString =>
      (value?.chunks ?? ChunkedString.of(value?.payload ?? '', dot)).patched(patches, length, dot);
    if (this.whole !== this || patches.length > FEW_EDITS)
      this.whole.workingSet.patch(db, key, bytesOfChunks(patches), value?.chunks?.length ?? length);
    this.writeChunks(key, db, patched, expireAt ?? value?.expireAt ?? 0, expireAt ? 'all' : 'value');
  }

  stagePiece(name: string, piece: RangeWrite, expireAt: number): void {
    this.patch(name, [piece], piece[0] + piece[1].length, MARKS_DB, expireAt);
  }

  move(key: string, value: Value): void {
    const { chunks, expireAt } = value;
    if (chunks !== undefined) return this.writeChunks(key, this.db, () => chunks, expireAt, 'all');
    if (!(value instanceof LargeVersion) || !this.mayInherit(value)) return this.put(key, value, expireAt);
    const index = this.placeOf(key);
    const dot = this.coordinator.nextDot(this.operation!, this.operationIndex(index));
    // Copy instead of moving if an element is not older than the new version, as after the clock was set
    // back.
    if (value.collection.elements.sum.newest >= dot.hlc) return this.put(key, value, expireAt);
    const contentOf = (record: KeyRecord | null): Content =>
      inherited(record, dot, value, expireAt, this.writers);
    this.coordinator.change(this.operation!, this.operationIndex(index), contentOf, dot);
  }

  /**
   * Whether a large collection may be moved to another key without copying. That needs a single node, or the
   * register of an unsharded cluster: otherwise other nodes may write the target meanwhile, and the move
   * would drop their elements. Streams are excluded, because their merge rules do not support moves.
   */
  private mayInherit({ type }: LargeVersion): boolean {
    const topology = this.server.topology()!;
    const isOrdered = topology.alone || (topology.unsharded && this.operation!.request.serial);
    return isOrdered && type !== STREAM && hasChunks(this.server);
  }

  private writeChunks(
    key: string,
    db: number,
    chunksBy: (dot: NewDot) => ChunkedString,
    expireAt: number,
    changes: Changes,
  ): void {
    this.changeAt(this.placeOf(key, db), (record, dot) => {
      const chunks = new ChunkedString(chunksBy(dot).elements.copy());
      return chunked(record, this.expiredUpTo, dot, chunks, expireAt, changes, this.writers);
    });
  }
}
