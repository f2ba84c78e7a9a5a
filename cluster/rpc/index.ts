// Communication between nodes: message formats, requests with ids and deadlines, and the forwarding of
// commands to their coordinator. The connections are provided by a `Transport`.

export { PeerRpc, REPLY_TOO_LONG_ERROR, type RpcHandlers } from './calls.js';
export { FailureEffect, RequestFailure, tooFewReachableError } from './failure.js';
export { ForwardedRequest, type StepMemoryShortageOutcome } from './forwarded-request.js';
export { Forwarder, type TopologyWaiter } from './forwarder.js';
export { FrameReader } from './frame-reader.js';
export { FrameWriter } from './frame-writer.js';
export {
  MAX_MESSAGE_COALESCING_MS,
  type MessageCoalescingConnection,
  PeerLinksWithUnsentMessages,
} from './gathered-links.js';
export type { IncomingForwardedCommand } from './incoming-calls.js';
export { ConnectionWriteLanes } from './lanes.js';
export { PeerMessageType } from './messages.js';
export {
  OutstandingPeerCalls,
  type PeerCall,
  type PeerCallCallback,
  type PeerCallFailure,
} from './peer-calls.js';
export { PeerTimeoutClocks } from './peer-time.js';
export type { PeerQueryService } from './peers.js';
export type { BlockingPopAttempt } from './pop.js';
export { MAX_DEADLINE_EXTENSION_MS, QueuedWorkProgressTracker } from './progress.js';
export { freshCopyOfMap } from './renew-map.js';
export { PeerRequestIdGenerator } from './request-numbers.js';
export { takeRandomSample } from './sample.js';
export {
  disksPreventCatchUp,
  type ExactlyOnceRequest,
  type ExactlyOnceRequestId,
  FORWARD_REPLY_DECLINED,
  FORWARD_REPLY_IN_DOUBT,
  FORWARD_REPLY_MULTI_KEY_REFUSED,
  FORWARD_REPLY_NEEDS_MORE_MEMORY,
  FORWARD_REPLY_OUT_OF_ORDER,
  type ForwardRejectionCode,
  hasPerSlotRegister,
  lacksWritableMajority,
} from './steps.js';
export {
  type DialOutcome,
  type HelloVerdict,
  NODE_STOPPING_REASON,
  type NodeIdHex,
  OWN_ADDRESS_UNKNOWN_REASON,
  PEER_STARTUP_WARNING_GRACE_MS,
  type PeerId,
  SELF_PEER_ID,
  type Transport,
  type TransportHandlers,
} from './transport.js';
