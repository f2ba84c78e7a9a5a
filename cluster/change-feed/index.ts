// Tells the nodes that follow a slot that one of its keys has changed.

export { ChangeFeed, type ChangeListener } from './change-feed.js';
