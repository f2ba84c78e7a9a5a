import type { Clock } from '../../../cluster/environment.js';
import type { Node } from '../../../cluster/node/index.js';
import { CHANNEL_KINDS, type ChannelKind, Kind, PubSub } from '../../../cluster/pubsub/index.js';
import type { Transport } from '../../../cluster/rpc/index.js';
import type { Turn } from '../../../cluster/turn.js';
import { type ClientState, ClientSubscriptions } from '../../connections/client/index.js';
import { type ReplyBytes, ReplyWriter, type RespVersion } from '../../connections/resp/index.js';
import { globMatch } from '../../formats/index.js';
import type { Settings } from '../../settings/config/index.js';

/** A pub/sub message concerns no slot, so it need not wait for replies to commands with keys. */
const NO_SLOTS: ReadonlySet<number> = new Set();

/** The parts of a node that exist before the server is assembled. */
interface Opened {
  readonly transport: Transport;
  readonly settings: Settings;
}

type ByName = Map<string, Set<ClientState>>;

/** This node's subscribed clients, indexed by channel or pattern. */
export class Subscribers {
  private readonly clients: Readonly<Record<ChannelKind, ByName>> = {
    [Kind.Channel]: new Map(),
    [Kind.Pattern]: new Map(),
    [Kind.ShardChannel]: new Map(),
  };

  /** Creates this node's subscriber table and connects it to the cluster's pub/sub. */
  static of(node: Node, { transport, settings }: Opened, turn: Turn, clock: Clock): Subscribers {
    const cluster: PubSub = new PubSub(transport, {
      plan: turn.addOnDemand(
        'disk',
        () => cluster.flush(),
        () => cluster.hasUntold,
      ),
      elapsed: () => clock.elapsed(),
      patience: () => settings.values.requestTimeout,
      cutoff: () => node.progress.cutoff(),
      isUsable: (peer) => node.ready && node.isUp(peer),
      matches: globMatch,
    });
    node.addPart(cluster);
    return new Subscribers(cluster);
  }

  constructor(readonly cluster: PubSub) {
    cluster.deliver = (kind, channel, message) => void this.deliver(kind, channel, message);
  }

  /** Returns the number of channels or patterns of this kind that have subscribers on this node. */
  count(kind: ChannelKind): number {
    return this.clients[kind].size;
  }

  subscribe(client: ClientState, kind: ChannelKind, name: string): void {
    client.subscriptions ??= new ClientSubscriptions();
    const names = client.subscriptions.of(kind);
    if (names.has(name)) return;
    names.add(name);
    const clients = this.clients[kind].get(name) ?? new Set();
    clients.add(client);
    this.clients[kind].set(name, clients);
    this.cluster.listen(kind, name, clients.size);
  }

  unsubscribe(client: ClientState, kind: ChannelKind, name: string): void {
    if (!client.subscriptions?.of(kind).delete(name)) return;
    const clients = this.clients[kind].get(name)!;
    clients.delete(client);
    if (clients.size === 0) this.clients[kind].delete(name);
    this.cluster.listen(kind, name, clients.size);
  }

  /** Removes all subscriptions of a client whose connection is closed or reset. */
  forget(client: ClientState): void {
    const { subscriptions } = client;
    if (subscriptions === null) return;
    for (const kind of CHANNEL_KINDS)
      for (const name of subscriptions.of(kind)) this.unsubscribe(client, kind, name);
    client.subscriptions = null;
  }

  /** Returns the number of subscribers in the whole cluster that a message on this channel would reach. */
  reach(kind: ChannelKind, channel: string): number {
    let clients = 0;
    for (const listeners of this.cluster.everywhere()) clients += listeners.reached(kind, channel, globMatch);
    return clients;
  }

  /** Sends a message to its subscribers in the whole cluster, and returns their number. */
  publish(kind: ChannelKind, channel: string, message: string): number {
    return this.deliver(kind, channel, message) + this.cluster.publish(kind, channel, message);
  }

  private deliver(kind: ChannelKind, channel: string, message: string): number {
    const type = kind === Kind.ShardChannel ? 'smessage' : 'message';
    let count = this.tell(this.clients[kind].get(channel), [type, channel, message]);
    if (kind !== Kind.Channel) return count;
    for (const [pattern, clients] of this.clients[Kind.Pattern])
      if (globMatch(pattern, channel)) count += this.tell(clients, ['pmessage', pattern, channel, message]);
    return count;
  }

  private tell(clients: ReadonlySet<ClientState> | undefined, words: readonly string[]): number {
    if (clients === undefined) return 0;
    const written: Partial<Record<RespVersion, ReplyBytes>> = {};
    for (const client of clients) {
      written[client.resp] ??= pushed(client.resp, words);
      client.push(written[client.resp]!, NO_SLOTS);
    }
    return clients.size;
  }
}

function pushed(resp: RespVersion, words: readonly string[]): ReplyBytes {
  const writer = new ReplyWriter(resp);
  writer.push(words.length);
  for (const word of words) writer.bulk(word);
  return writer.take();
}
