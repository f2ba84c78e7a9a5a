import { mastersOf, NOBODY, SLOTS, slotOf, type Topology } from '../../../cluster/ring/index.js';
import { Errors } from '../../protocol/resp/index.js';
import { clusterNode, type ServerContext } from '../../services/call/index.js';
import type { ClientState } from '../../services/client/index.js';
import type { CommandRow } from '../../services/table/index.js';

/**
 * The time allowed for all nodes to learn that the set of slow members has changed, in ms. No client is
 * redirected meanwhile.
 */
const NEWS_MS = 1000;

/**
 * Decides whether a client is redirected to another node. With `cluster-redirects yes`, every client must
 * send each key to its node, as in Redis Cluster (`getNodeByQuery`,
 * https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#moved-redirection). With `auto`,
 * only clients whose keys show that they route by slot are redirected. A connection's commands do not show
 * this: plain clients send `CLUSTER NODES` too, and cluster libraries send it on separate connections.
 * Forwarding alone is not enough, because ioredis and node-redis refresh their slots only after a MOVED or a
 * broken connection.
 *
 * A MOVED names a live node that, in this node's view, comes earlier in the slot's preference list. Each node
 * counts itself as alive, so a chain of redirects moves up the list and ends, even while nodes disagree about
 * which are alive. Only a slow node redirects down the list, so redirects pause until all nodes have learned
 * which members are slow.
 */
export class Redirects {
  private shares: Shares = { commands: 0, replicaReads: 0 };
  /** The topology's `membershipVersion` for which `shares` was computed. */
  private sharesAt = 0;

  /**
   * The `membershipVersion` at which the set of slow members last changed. `slowSeenMs` is when this class
   * noticed the change.
   */
  private slowSince = 0;
  private slowSeenMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly server: ServerContext) {}

  /**
   * Returns a MOVED, CROSSSLOT or CLUSTERDOWN error line, or null if this node handles the command. `isLone`
   * is true if the client sent no other command with this one, and awaits no other reply.
   */
  objection(client: ClientState, row: CommandRow, argv: readonly string[], isLone: boolean): string | null {
    const { clusterRedirects } = this.server.settings.values;
    if (clusterRedirects === 'no' || client.isImporting) return null;
    const isForAll = clusterRedirects === 'yes';
    if (!isForAll && client.routing.judged && !client.routing.bySlot) return null;
    const topology = this.server.topology();
    if (topology === null) return null;
    // If this node has every slot, a client's routing cannot be observed, and no other node is closer to a
    // key.
    if (!isForAll && (topology.alone || topology.unsharded)) return null;
    const slot = slotsOf(client, row, argv);
    if (slot === null) return null;
    if (slot === 'several')
      return isForAll && (topology.alone || !topology.unsharded) ? Errors.crossSlot : null;
    const isWrite =
      row.spec.name === 'exec' ? client.transaction.commands.some((one) => one.row.isWrite) : row.isWrite;
    const readsReplica = client.readonlyMode && !isWrite;
    const isHere = mastersOf(topology)[slot] === topology.self || (readsReplica && topology.isSource(slot));
    if (!isForAll) {
      const { commands, replicaReads } = this.sharesOf(topology);
      client.routing.sees(slot, isHere, readsReplica ? replicaReads : commands);
      if (!isLone || !canFollow(client) || topology.masters[slot] === NOBODY) return null;
    }
    if (isHere || this.isNews(topology)) return null;
    // A client that returns with the same slot could not follow the redirect, so serve it here.
    if (!isForAll && client.routing.comesBack(slot)) return null;
    return this.moved(topology, slot, client);
  }

  /**
   * Whether the set of slow members changed so recently that other nodes may not know yet, and would redirect
   * the client back.
   */
  private isNews({ slowSince }: Topology): boolean {
    const now = this.server.nowMs();
    if (slowSince !== this.slowSince) {
      this.slowSince = slowSince;
      this.slowSeenMs = now;
    }
    return now - this.slowSeenMs < NEWS_MS;
  }

  private sharesOf(topology: Topology): Shares {
    if (this.sharesAt !== topology.membershipVersion) {
      this.sharesAt = topology.membershipVersion;
      this.shares = sharesIn(topology);
    }
    return this.shares;
  }

  private moved(topology: Topology, slot: number, { via }: ClientState): string {
    const owner = mastersOf(topology)[slot];
    if (owner === NOBODY) return 'CLUSTERDOWN Hash slot not served';
    const { host, port } = clusterNode(topology.members[owner], this.server.memberViews()[owner], via);
    return `MOVED ${slot} ${host}:${port}`;
  }
}

/**
 * Whether a client can be redirected in `auto` mode without its application noticing. Every cluster client
 * resends a single command by itself, but not all resend a transaction or pipeline. For example, ioredis
 * passes the errors of a pipeline over several slots to its caller.
 */
function canFollow({ routing, transaction, watching }: ClientState): boolean {
  return routing.bySlot && !transaction.active && watching === 0;
}

/** This node's share of all slots, given as minus its binary logarithm. See `RoutingDetector`. */
interface Shares {
  readonly commands: number;
  /** The figure for reads after READONLY, which also counts the slots that this node only replicates. */
  readonly replicaReads: number;
}

function sharesIn(topology: Topology): Shares {
  let [own, held] = [0, 0];
  for (let slot = 0; slot < SLOTS; slot++) {
    const isOwn = topology.masters[slot] === topology.self;
    if (isOwn) own++;
    if (isOwn || topology.isSource(slot)) held++;
  }
  return { commands: -Math.log2(own / SLOTS), replicaReads: -Math.log2(held / SLOTS) };
}

/**
 * Returns the slot of a command's keys, `several` if they are in different slots, or null if it has no keys.
 * For EXEC, the keys are those of the queued commands.
 */
function slotsOf(client: ClientState, row: CommandRow, argv: readonly string[]): number | 'several' | null {
  if (row.oneKey) return slotOf(argv[1]);
  let slot: number | null = null;
  const refs = row.spec.name === 'exec' ? client.transaction.keys : row.keysOf(argv, client.db);
  for (const { key } of refs) {
    const its = slotOf(key);
    if (slot !== null && slot !== its) return 'several';
    slot = its;
  }
  return slot;
}
