import type { Availability } from '../../../cluster/node/index.js';
import type { ClientState } from '../../connections/client/index.js';
import { type Endpoint, endpoint } from './cluster-node.js';

/** A connection counts as meant for a replica if it began within this time of its host's question, ms. */
const ASKED_WITHIN_MS = 2000;
/** The most hosts that are remembered. The one that asked longest ago goes first. */
const MAX_HOSTS = 10_000;

/** The primary that a node claims to follow. */
interface PrimaryLink extends Endpoint {
  readonly isUp: boolean;
}

/**
 * The role that INFO, ROLE and HELLO report. Every node takes writes, so it is a primary, with two exceptions.
 * A node that is out of service is a replica without a link, which load balancers avoid. And a client that has just
 * asked a Sentinel port for replicas finds replicas, because its library may refuse anything else.
 */
export class Roles {
  /** The node that the Sentinel port names, unless it is this one. */
  primary: Endpoint | undefined;
  /** When each host last asked for replicas, Unix ms. */
  private readonly askedMs = new Map<string, number>();

  constructor(private readonly availability: Pick<Availability, 'isOutOfService'>) {}

  expectReplicaClient(host: string, nowMs: number): void {
    this.askedMs.delete(host);
    this.askedMs.set(host, nowMs);
    if (this.askedMs.size > MAX_HOSTS) this.askedMs.delete(this.askedMs.keys().next().value!);
  }

  /** undefined: this node is a primary for the client. */
  linkFor(client: ClientState): PrimaryLink | undefined {
    if (this.availability.isOutOfService(client)) return { host: '?', port: 0, isUp: false };
    const askedMs = this.askedMs.get(plainHost(endpoint(client.address).host)) ?? 0;
    return Math.abs(client.createdMs - askedMs) < ASKED_WITHIN_MS
      ? this.primary && { ...this.primary, isUp: true }
      : undefined;
  }
}

/** An IPv4 address without the prefix that a socket of IPv6 gives it. */
export function plainHost(host = ''): string {
  return host.replace(/^::ffff:/, '');
}
