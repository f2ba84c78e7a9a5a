import { type MemberView, redisId } from '../../../cluster/membership/index.js';
import type { Member } from '../../../cluster/ring/index.js';

/** A member as cluster clients are told of it. */
export interface ClusterNode {
  readonly id: string;
  /** Where clients reach it; without the brackets of IPv6. */
  readonly host: string;
  readonly port: number;
  readonly busPort: number;
}

/** Where clients reach a member, by the newest that was heard of it. `via`: see `ClientState`. */
export function clusterNode(member: Member, view: MemberView | undefined, via = 'port'): ClusterNode {
  const { host, port } = endpoint(view?.facts?.address ?? member.clientAddress);
  const id = redisId(view?.facts?.id ?? member.nodeId);
  return {
    id,
    host,
    port: (via === 'tls-port' && view?.facts?.tlsPort) || port,
    busPort: endpoint(member.busAddress).port,
  };
}

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Of `host:port`, where the host may be an IPv6 address. */
export function endpoint(address: string): Endpoint {
  const colon = address.lastIndexOf(':');
  return { host: address.slice(0, colon).replace(/^\[|\]$/g, ''), port: Number(address.slice(colon + 1)) };
}
