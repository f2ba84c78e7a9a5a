// The page of the HTTP port. It runs in a browser; the server shares only the shape of what it sends there.

export {
  type Advice,
  type ClusterView,
  GRAVITIES,
  type HintView,
  type MemberView,
  type WorkView,
} from './cluster-view.js';
