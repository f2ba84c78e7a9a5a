// The optional HTTP port: health checks, metrics, keys and the status page. Its code is loaded only if the
// port is enabled.

export type { HttpPort } from './http-port.js';
