// Communication between nodes: message formats, requests with ids and deadlines, and the forwarding of
// commands to their coordinator. The connections are provided by a `Transport`.

export { type CallHandlers, Calls, TOO_LONG } from './calls.js';
export { Effect, Failure, tooFewReachable } from './failure.js';
export { ForwardedRequest, type Outgrown } from './forwarded-request.js';
export { Forwarder, type TopologyWaiter } from './forwarder.js';
export { FrameReader } from './frame-reader.js';
export { FrameWriter } from './frame-writer.js';
export { GatheredLinks, type GatheringLink, PATIENT_MS } from './gathered-links.js';
export type { IncomingCall } from './incoming-calls.js';
export { Lanes } from './lanes.js';
export { Message } from './messages.js';
export { type CallDone, type CallFailure, type PeerCall, PeerCalls } from './peer-calls.js';
export { PeerTime } from './peer-time.js';
export type { Peers } from './peers.js';
export type { Pop } from './pop.js';
export { MAX_WAIT_MS, Progress } from './progress.js';
export { renewed } from './renew-map.js';
export { RequestNumbers } from './request-numbers.js';
export { sample } from './sample.js';
export {
  type Bounce,
  DECLINED,
  hasSlotSteps,
  IN_DOUBT,
  lacksWriters,
  NOT_JOINT,
  OUT_OF_TURN,
  OUTGROWN,
  type Step,
  type StepId,
} from './steps.js';
export {
  type DialOutcome,
  type HelloVerdict,
  NOT_YET,
  type NodeIdHex,
  type PeerId,
  SELF,
  STARTING_MS,
  STOPPING,
  type Transport,
  type TransportHandlers,
} from './transport.js';
