import type { RingMember } from './ring.js';

export interface Member extends RingMember {
  /** 32 hex digits. */
  readonly nodeId: string;
  /** `host:port` of the bus and of the port for clients, as others reach it. */
  readonly busAddress: string;
  readonly clientAddress: string;
}
