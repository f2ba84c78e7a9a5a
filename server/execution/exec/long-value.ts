// Values that are too long for a handler to read or write at once.

import { ClusterLevel } from '../../../cluster/ring/index.js';
import type { ChunkedString, TextType } from '../../../storage/values/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import type { ServerContext } from '../../services/call/index.js';
import type { Value } from '../../services/table/index.js';

/**
 * A handler's view of a string that is stored in chunks. Reading the whole `payload` counts against
 * `max-command-memory`.
 */
export class LongValue implements Value {
  private whole: string | undefined;

  constructor(
    readonly type: TextType,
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
 * Whether all members of the cluster support strings stored in chunks, and moving a large value to another
 * key.
 */
export function hasChunks(server: ServerContext): boolean {
  return (server.topology()?.clusterLevel ?? 0) >= ClusterLevel.Chunks;
}

/** Throws a `Refusal` unless all members of the cluster can store strings with a kind. */
export function expectKinds(server: ServerContext): void {
  if ((server.topology()?.clusterLevel ?? 0) < ClusterLevel.Modules)
    throw new Refusal('ERR JSON documents and Bloom filters cannot be written until all nodes are upgraded');
}
