import { ClusterLevel } from '../../../cluster/ring/index.js';
import { type ChunkedString, STRING } from '../../../storage/values/index.js';
import type { ServerContext } from '../../services/call/index.js';
import type { Value } from '../../services/table/index.js';

/**
 * A handler's view of a string that is stored in chunks. Reading the whole `payload` counts against
 * `max-command-memory`.
 */
export class LongValue implements Value {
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
 * Whether all members of the cluster support strings stored in chunks, and moving a large value to another
 * key.
 */
export function hasChunks(server: ServerContext): boolean {
  return (server.topology()?.clusterLevel ?? 0) >= ClusterLevel.Chunks;
}
