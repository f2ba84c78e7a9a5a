import { ClusterLevel } from '../../cluster/ring/index.js';
import type { Content, Edit } from '../../cluster/versions/index.js';
import { bytesOf, ELEMENT_OVERHEAD, LargeVersion, memoryOf } from '../../storage/values/index.js';
import { collectionBytes } from '../config/index.js';
import { Refusal } from '../resp/index.js';
import type { ServerContext } from './server-call.js';

/** A collection of so many bytes is taken whatever `cache-size` is. */
const ALWAYS_BYTES = 1 << 20;
const TOO_LARGE = 'ERR a hash, list or set takes half of cache-size at most, because it must fit in memory';
/** That an element takes in an encoded collection beside its name and its value, at least. */
const LEAST_BYTES = 13;
/** Of a key's name an error shows so many bytes. */
const SHOWN_KEY_BYTES = 128;

/** As in Redis. */
const MOST_ELEMENTS = 2 ** 32 - 1;

/** What a collection may take in memory while the cluster may have nodes that load it whole. */
export function mostCollectionBytes(server: ServerContext): number {
  const topology = server.topology();
  const isPaged = topology !== null && (topology.alone || topology.clusterLevel >= ClusterLevel.AnySize);
  return isPaged ? Number.MAX_SAFE_INTEGER : collectionBytes(server.settings);
}

/** The content for `key`, unless it is too large: that ends the command. */
export function allowed(server: ServerContext, key: string, content: Content): Content {
  if (content instanceof LargeVersion && content.collection.elements.size > MOST_ELEMENTS)
    throw new Refusal(`ERR a collection holds ${MOST_ELEMENTS} elements at most`);
  const bytes = bytesOf(content);
  if (bytes > ALWAYS_BYTES && memoryOf(content) > mostCollectionBytes(server))
    refuse(server, key, bytes, memoryOf(content));
  return content;
}

/** Ends a command with more texts than a collection takes before anything is made of them: that would take seconds. */
export function refuseTooMany(
  server: ServerContext,
  key: string,
  elements: Iterable<readonly (string | number | undefined)[]>,
): void {
  let bytes = 0;
  let count = 0;
  for (const texts of elements) {
    count++;
    for (const text of texts) if (typeof text === 'string') bytes += text.length;
  }
  refuseTexts(server, key, count, bytes);
}

/** The same for the edits that are no removals. Returns how many these are. */
export function refuseTooManyAdded(server: ServerContext, key: string, edits: readonly Edit[]): number {
  let bytes = 0;
  let count = 0;
  for (const edit of edits) {
    if (edit.to === null) continue;
    count++;
    bytes += ('name' in edit ? edit.name.length : 0) + (typeof edit.to === 'string' ? edit.to.length : 0);
  }
  refuseTexts(server, key, count, bytes);
  return count;
}

function refuseTexts(server: ServerContext, key: string, count: number, textBytes: number): void {
  const bytes = textBytes + count * LEAST_BYTES;
  refuse(server, key, bytes, bytes + count * ELEMENT_OVERHEAD);
}

function refuse(server: ServerContext, key: string, bytes: number, memory: number): void {
  if (bytes <= ALWAYS_BYTES) return;
  const most = collectionBytes(server.settings);
  if (memory <= most) return;
  const name = key.slice(0, SHOWN_KEY_BYTES).replace(/[\r\n]/g, ' ');
  throw new Refusal(`${TOO_LARGE}: '${name}' would take more than ${most} bytes`);
}
