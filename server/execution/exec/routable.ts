import type { Request } from '../../../cluster/replication/index.js';
import type { ForwardedRequest } from '../../../cluster/rpc/index.js';
import type { TextParts } from '../../../storage/values/index.js';

/** A request that may have to be forwarded to another node. */
export interface Routable extends Request {
  serial: boolean;
  isJoint?: boolean;
  /**
   * True if the request declares no keys, and discovers them anew on each node. A retry may then land in
   * another slot, whose reply log does not know the request.
   */
  readonly isKeyless?: boolean;
  /** Whether the request may be retried when its outcome is unknown. See `ForwardedRequest`. */
  readonly repeatable: ForwardedRequest['repeatable'];
  /** True if an earlier attempt of the request may have been applied. */
  doubtful: boolean;
  /** Called before the forwarder takes the request. */
  readonly onForward?: ((forwarded: ForwardedRequest) => void) | undefined;
  /** Encodes the request for `RemoteCommands` on another node. Returns undefined if it is too long. */
  encode(): TextParts | undefined;
  /** Receives the answer if the request ran on another node. It is called instead of `run` and `finish`. */
  answered(answer: string): void;
}
