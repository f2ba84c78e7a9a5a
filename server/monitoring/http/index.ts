// The optional HTTP port: health, metrics, keys and the page. It is loaded only when it is asked for.

export type { HttpPort } from './http-port.js';
