// Takes a published message to the nodes that have subscribers for it.

export { CHANNEL_KINDS, type ChannelKind, Kind, type Listeners } from './listeners.js';
export { PubSub } from './pubsub.js';
