// Delivers published messages to the nodes that have subscribers for them.

export { CHANNEL_KINDS, type ChannelKind, Kind, type Listeners } from './listeners.js';
export { PubSub } from './pubsub.js';
