// Tells the nodes that follow a slot that one of its keys has changed.

export type { ChangeOrigin } from './change-feed.js';
export { ChangeFeed, type ChangeListener } from './change-feed.js';
