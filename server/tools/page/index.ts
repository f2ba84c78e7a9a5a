// The status page of the HTTP port. It runs in a browser. The server imports only the shape of its data.

export {
  type Advice,
  type ClusterView,
  GRAVITIES,
  type HintView,
  type MemberStatus,
  type MemberView,
  type RingStatus,
  type WorkView,
} from './cluster-view.js';
