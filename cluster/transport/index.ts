// The `Transport` of real nodes: TCP or TLS connections, their handshake and their heartbeats.

export type { Counters } from './counters.js';
export { DirectWriter, isBroken, readDirectly } from './direct-socket.js';
export { hasDuplicateNode } from './duplicate-node.js';
export { afterLookup } from './host-names.js';
export { queuedBytesFor } from './limits.js';
export { isLoopback, listenAddresses } from './listen-address.js';
export { PulseThread } from './pulse-thread.js';
export { RateLimitedLog } from './rate-limited-log.js';
export {
  type Identity,
  type ListenerTls,
  SocketListener,
  type SocketListenerOptions,
  type TlsFiles,
} from './socket-listener.js';
export { TcpTransport, type TcpTransportOptions } from './tcp-transport.js';
