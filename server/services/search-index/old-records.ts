import { largeSiblings } from '../../../storage/records/index.js';
import {
  type KeyRecord,
  makeRecord,
  payloadBytes,
  UNKNOWN,
  UnreadablePage,
} from '../../../storage/values/index.js';

/** The memory of a kept record, beyond its key and payload. */
const RECORD_OVERHEAD = 250;
/** Copying a longer record would hold up the write that replaces it. */
const LONGEST_BYTES = 2 << 20;

/**
 * The records that writes have replaced since a search began. The search judges by these, and so sees no half
 * of a script or transaction. A record that does not fit is judged in its present state.
 */
export class OldRecords {
  /** Undefined stands for a record that was too long or unreadable. */
  private readonly byKey = new Map<string, KeyRecord | null | undefined>();
  /** The kept keys that a walk through all documents has yet to give. Their manifests may be gone. */
  readonly unvisited = new Set<string>();
  private lastPassed: string | undefined;

  constructor(private room: number) {}

  get(key: string): KeyRecord | null | undefined {
    return this.byKey.get(key);
  }

  keep(key: string, record: KeyRecord | null): void {
    if (this.room <= 0 || this.byKey.has(key)) return;
    const kept = record && withoutPages(record);
    this.byKey.set(key, kept);
    this.room -= RECORD_OVERHEAD + key.length + (kept ? payloadBytes(kept) : 0);
    if (kept && (this.lastPassed === undefined || key > this.lastPassed)) this.unvisited.add(key);
  }

  /** Notes the next keys of a walk through all documents, which come in ascending order. */
  pass(keys: readonly string[]): void {
    if (this.unvisited.size > 0) for (const key of keys) this.unvisited.delete(key);
    this.lastPassed = keys.at(-1) ?? this.lastPassed;
  }
}

/** Replaced pages are soon deleted, so a large value is copied. */
function withoutPages(record: KeyRecord): KeyRecord | undefined {
  if (record === UNKNOWN || payloadBytes(record) > LONGEST_BYTES) return undefined;
  if (largeSiblings(record) === undefined) return record;
  try {
    const siblings = record.siblings.map(({ writer, hlc, type, expireAt, payload, stamps }) => ({
      writer,
      hlc,
      type,
      expireAt,
      payload,
      stamps,
    }));
    return makeRecord(record.context, siblings);
  } catch (error) {
    if (error instanceof UnreadablePage) return undefined;
    throw error;
  }
}
