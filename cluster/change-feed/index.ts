// Reports changed keys to the nodes that follow their slots.

export type { ChangeOrigin } from './change-feed.js';
export { ChangeFeed, type ChangeListener } from './change-feed.js';
export {
  hasSeen,
  isGoneState,
  isKnownState,
  type KeyState,
  keyStateOf,
  statesDiffer,
  UNKNOWN_STATE,
} from './key-state.js';
