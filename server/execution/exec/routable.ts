import type { Request } from '../../../cluster/replication/index.js';
import type { ForwardedRequest } from '../../../cluster/rpc/index.js';

/** A request that may have to run on another node. */
export interface Routable extends Request {
  serial: boolean;
  isJoint?: boolean;
  /** It names no key, and finds them anew on each node. Its next try may be in another slot, which has not its journal. */
  readonly isKeyless?: boolean;
  /** See `ForwardedRequest`. */
  readonly repeatable: ForwardedRequest['repeatable'];
  /** An earlier try of it may have been applied. */
  doubtful: boolean;
  /** Called before the forwarder takes the request. */
  readonly onForward?: ((forwarded: ForwardedRequest) => void) | undefined;
  /** As `RemoteCommands` reads it; undefined: it is too long. */
  encode(): string | undefined;
  /** In the place of `run` and `finish`: it has run elsewhere. */
  answered(answer: string): void;
}
