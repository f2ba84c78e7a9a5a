import { ClusterLevel } from '../../cluster/ring/index.js';
import type { Content } from '../../cluster/versions/index.js';
import { bytesOf, LargeVersion, memoryOf } from '../../storage/values/index.js';
import { collectionBytes } from '../config/index.js';
import { Refusal } from '../resp/index.js';
import type { ServerContext } from './server-call.js';

/** A collection of so many bytes is taken whatever `cache-size` is. */
const ALWAYS_BYTES = 1 << 20;
const TOO_LARGE = 'ERR a collection takes half of cache-size at most until all nodes are upgraded';
/** As in Redis. */
const MOST_ELEMENTS = 2 ** 32 - 1;
/** Of a key's name an error shows so many bytes. */
const SHOWN_KEY_BYTES = 128;

/** What a collection may take in memory while the cluster may have nodes that load it whole. */
export function mostCollectionBytes(server: ServerContext): number {
  const topology = server.topology();
  const isPaged = topology !== null && (topology.alone || topology.clusterLevel >= ClusterLevel.AnySize);
  return isPaged ? Number.MAX_SAFE_INTEGER : collectionBytes(server.settings);
}

/** The content for `key`, unless it is too large: that ends the command. */
export function allowed(server: ServerContext, key: string, content: Content): Content {
  if (content instanceof LargeVersion && content.collection.elements.size > MOST_ELEMENTS)
    throw new Refusal(`ERR ${quoted(key)} would have more than ${MOST_ELEMENTS} elements`);
  if (bytesOf(content) <= ALWAYS_BYTES) return content;
  const most = mostCollectionBytes(server);
  if (memoryOf(content) <= most) return content;
  throw new Refusal(`${TOO_LARGE}: ${quoted(key)} would take more than ${most} bytes`);
}

/** A key's name in an error line. */
export function quoted(key: string): string {
  return `'${key.slice(0, SHOWN_KEY_BYTES).replace(/[\r\n]/g, ' ')}'`;
}
