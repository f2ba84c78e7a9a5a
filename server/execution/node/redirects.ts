import { mastersOf, NOBODY, SLOTS, slotOf, type Topology } from '../../../cluster/ring/index.js';
import type { ClientState } from '../../connections/client/index.js';
import { Errors } from '../../connections/resp/index.js';
import { clusterNode, type ServerContext } from '../call/index.js';
import type { CommandRow } from '../table/index.js';

/** After so long every node has heard who is slow, ms. */
const NEWS_MS = 1000;

/**
 * Whether a command is for another node. With `cluster-redirects yes` each key has its node for every client,
 * as in a Redis Cluster (`getNodeByQuery`,
 * https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#moved-redirection). With `auto`
 * only clients whose keys show that they route by slot are told of it: what a connection has asked does not
 * say what it can follow. Plain clients ask for `CLUSTER NODES` too, and cluster libraries ask on other
 * connections than they use for commands. Forwarding alone is not enough, since ioredis and node-redis
 * refresh their slots only after a MOVED or a broken connection.
 *
 * A MOVED leads to a live node that is nearer to the head of the slot's preference list than this one, as
 * this one sees it. Each node takes itself for alive, so following MOVED goes up the list and ends, also
 * while nodes differ about who lives. Only from a slow node it leads down the list: so nobody is sent
 * anywhere until all have heard who is slow.
 */
export class Redirects {
  private shares: Shares = { commands: 0, replicaReads: 0 };
  /** The epoch of the topology that they are of. */
  private sharesAt = 0;

  /** The last change of who is slow that this node knows of, and when it was seen here. */
  private slowSince = 0;
  private slowSeenMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly server: ServerContext) {}

  /**
   * The error line that sends the client elsewhere; null: this node sees to the command. `isLone`: the client
   * sent nothing else with it, and waits for nothing else.
   */
  objection(client: ClientState, row: CommandRow, argv: readonly string[], isLone: boolean): string | null {
    const { clusterRedirects } = this.server.settings.values;
    if (clusterRedirects === 'no' || client.isImporting) return null;
    const isForAll = clusterRedirects === 'yes';
    if (!isForAll && client.routing.judged && !client.routing.bySlot) return null;
    const topology = this.server.topology();
    if (topology === null) return null;
    // Where every slot is here, routing cannot be observed, and no node is nearer to a key than another.
    if (!isForAll && (topology.alone || topology.unsharded)) return null;
    const slot = slotsOf(client, row, argv);
    if (slot === null) return null;
    if (slot === 'several')
      return isForAll && (topology.alone || !topology.unsharded) ? Errors.crossSlot : null;
    const isWrite = row.spec.name === 'exec' ? client.transaction.writes : row.isWrite;
    const readsReplica = client.readonlyMode && !isWrite;
    const isHere = mastersOf(topology)[slot] === topology.self || (readsReplica && topology.isSource(slot));
    if (!isForAll) {
      const { commands, replicaReads } = this.sharesOf(topology);
      client.routing.sees(slot, isHere, readsReplica ? replicaReads : commands);
      if (!isLone || !canFollow(client) || topology.masters[slot] === NOBODY) return null;
    }
    if (isHere || this.isNews(topology)) return null;
    // Who comes back could not follow.
    if (!isForAll && client.routing.comesBack(slot)) return null;
    return this.moved(topology, slot, client);
  }

  /** Who is slow may be news to other nodes, which would send the client back. */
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
 * Whether a client that has not asked for redirects can be given one at no cost to its application, which
 * could do without. A single command every cluster client sends again by itself; a transaction or a pipeline
 * not all do (ioredis gives the errors of a pipeline on several slots to its caller).
 */
function canFollow({ routing, transaction, watching }: ClientState): boolean {
  return routing.bySlot && !transaction.active && watching === 0;
}

/** Minus the binary logarithms of the parts of all slots that belong here. */
interface Shares {
  readonly commands: number;
  /** Of reads after READONLY. */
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

/** The slot of a command's keys, an EXEC's being those of what was queued; null: it has none. */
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
