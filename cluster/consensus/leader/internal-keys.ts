import { INTERNAL_DB, type RecordEntry, type RecordStore } from '../../../storage/records/index.js';
import { ONLY_GROUP, tagOf } from '../../ring/index.js';
import type { Task } from '../task.js';

/**
 * A hash tag that maps to slot 0. The register of an unsharded cluster also has the number 0, so its internal
 * keys stay with the same register when the cluster becomes sharded.
 */
const TAG = '{06S}';

/** Pins and returns the cache entry of an internal key of an unsharded cluster's register. */
export function pinInternal(store: RecordStore, name: string): RecordEntry {
  return store.pin(INTERNAL_DB, ONLY_GROUP, TAG + name);
}

/** The cache entries of reply logs, by log id, and of long replies, by key. */
export type ReplyLogEntries = Map<number | string, RecordEntry>;

/**
 * The key that stores a step's long reply. It has the hash tag of the reply log's key, and so lies in the
 * same slot.
 */
export function answerKey(replyLog: RecordEntry, step: number): string {
  return `${replyLog.key} answer ${step}`;
}

/**
 * Pins the reply logs that the tasks use, and the long replies that they need. `slot` is given only in a
 * sharded cluster.
 */
export function pinReplyLogs(store: RecordStore, tasks: readonly Task[], slot?: number): ReplyLogEntries {
  const entries: ReplyLogEntries = new Map();
  for (const { operation, needsAnswer } of tasks) {
    const id = operation.request.step?.id;
    if (id === undefined) continue;
    let replyLog = entries.get(id.replyLog);
    if (replyLog === undefined) {
      const key = `journal ${id.replyLog}`;
      replyLog =
        slot === undefined ? pinInternal(store, key) : store.pin(INTERNAL_DB, slot, tagOf(slot) + key);
      entries.set(id.replyLog, replyLog);
    }
    if (!needsAnswer) continue;
    const key = answerKey(replyLog, id.number);
    if (!entries.has(key)) entries.set(key, store.pin(INTERNAL_DB, replyLog.slot, key));
  }
  return entries;
}
