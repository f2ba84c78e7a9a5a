// Delivers published messages to the nodes that have subscribers for them.

export type { Audience, Subscription } from './audience.js';
export { ANY_CHANNEL, type Dropped } from './dropped-channels.js';
export { CHANNEL_KINDS, type ChannelKind, Kind, type Listeners } from './listeners.js';
export { PubSub, type PubSubOptions } from './pubsub.js';
