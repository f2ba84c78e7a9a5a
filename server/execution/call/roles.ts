import type { Availability } from '../../../cluster/node/index.js';
import type { ClientState } from '../../connections/client/index.js';
import { type Endpoint, endpoint } from './cluster-node.js';

/**
 * A connection is taken to want a replica if it opens within this many ms of its host asking a Sentinel port
 * for replicas.
 */
const ASKED_WITHIN_MS = 2000;
/** The most hosts that are remembered. The one that asked longest ago is dropped first. */
const MAX_HOSTS = 10_000;

/** The primary that a node claims to follow. */
interface PrimaryLink extends Endpoint {
  readonly isUp: boolean;
}

/**
 * Decides the role that INFO, ROLE and HELLO report. Every node accepts writes, so it reports itself as a
 * primary, with two exceptions. A node that is out of service reports a replica with a broken link, which
 * load balancers avoid. A client that has just asked a Sentinel port for replicas is told that this is a
 * replica, because its library may reject anything else.
 */
export class Roles {
  /** The node that the Sentinel port names as primary, or undefined if that is this node. */
  primary: Endpoint | undefined;
  /** When each host last asked for replicas, Unix ms. */
  private readonly askedMs = new Map<string, number>();

  constructor(private readonly availability: Pick<Availability, 'isOutOfService'>) {}

  expectReplicaClient(host: string, nowMs: number): void {
    this.askedMs.delete(host);
    this.askedMs.set(host, nowMs);
    if (this.askedMs.size > MAX_HOSTS) this.askedMs.delete(this.askedMs.keys().next().value!);
  }

  /**
   * Returns the primary that this node claims to follow for this client, or undefined if it reports itself as
   * primary.
   */
  linkFor(client: ClientState): PrimaryLink | undefined {
    if (this.availability.isOutOfService(client)) return { host: '?', port: 0, isUp: false };
    const askedMs = this.askedMs.get(plainHost(endpoint(client.address).host)) ?? 0;
    return Math.abs(client.createdMs - askedMs) < ASKED_WITHIN_MS
      ? this.primary && { ...this.primary, isUp: true }
      : undefined;
  }
}

/** Strips the `::ffff:` prefix that an IPv6 socket puts before an IPv4 address. */
export function plainHost(host = ''): string {
  return host.replace(/^::ffff:/, '');
}
