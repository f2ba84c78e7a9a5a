// Tracks which nodes belong to the cluster, and which of them are up, slow or down: cluster formation, gossip
// and failure detection.

export { ClockGuard } from './clock-guard.js';
export {
  FolderGenerations,
  type Forgotten,
  GENERATIONS_ROW,
  parseForgotten,
  type SavedGenerations,
  type Shortfall,
} from './folder-generations.js';
export { FullDisks } from './full-disks.js';
export { GossipPart } from './gossip-part.js';
export type { Greeting } from './greeting.js';
export type { LineNews } from './line-news.js';
export type {
  CopyProgress,
  CrossSlotUse,
  MemberFacts,
  MemberView,
  NodeLoad,
  RingProgress,
  SentinelFacts,
  State,
} from './member-view.js';
export { MEMBERS_ROW, Members } from './members.js';
export { Membership } from './membership.js';
export { PeerLoads } from './peer-loads.js';
export { type Outlived, type SavedStarts, STARTS_ROW } from './process-starts.js';
export { ProgressReports } from './progress-reports.js';
export { randomId } from './random-id.js';
export { redisId } from './redis-id.js';
export type { ScriptClaims } from './script-claims.js';
export { SlowMembers } from './slow-members.js';
