import type { Socket } from 'node:net';
import type { Log } from '../../../cluster/environment.js';
import { redisId } from '../../../cluster/membership/index.js';
import type { Assembly } from '../../../cluster/node/index.js';
import { SocketListener, type SocketListenerOptions } from '../../../cluster/transport/index.js';
import type { ServerContext } from '../../execution/call/index.js';
import { clientsThatFit, isKeptOut, PROTECTED } from '../net/index.js';
import { toWire } from '../resp/index.js';
import { SentinelClient, type SentinelContext } from './client.js';
import { runCommand } from './commands.js';
import { eventsBetween } from './events.js';
import { Monitor } from './monitor.js';
import { addressOf, type View } from './view.js';

/** Accepts connections on `sentinel-port`, and publishes Sentinel events to them. */
export class SentinelPort implements SentinelContext {
  readonly monitor: Monitor;
  readonly id: string;
  readonly names: readonly string[];
  readonly clients = new Set<SentinelClient>();
  private readonly listener: SocketListener;
  private lastId = 0;

  constructor(
    readonly server: ServerContext,
    cluster: Assembly,
    private readonly log: Log,
    options: SocketListenerOptions,
  ) {
    this.id = redisId(cluster.node.id);
    this.names = [...new Set(toWire(server.settings.values.sentinelName).split(/[ ,]+/))];
    this.listener = new SocketListener(options, (socket) => this.accept(socket));
    this.monitor = new Monitor(server, cluster);
    this.monitor.onChange = (before, after) => this.announce(before, after);
    cluster.node.addPart(this.monitor);
  }

  async listen(): Promise<void> {
    const { host, sentinelPort, tcpBacklog } = this.server.settings.values;
    this.monitor.port = await this.listener.listen(host, sentinelPort, tcpBacklog);
    this.log.info({ port: this.monitor.port }, 'the Sentinel port is open');
  }

  close(): void {
    void this.listener.close();
    for (const client of this.clients) client.end();
  }

  private accept(socket: Socket): void {
    const { server, clients } = this;
    const { sentinelRequirepass, maxclients, tcpKeepalive } = server.settings.values;
    socket.on('error', () => {});
    const client = new SentinelClient(++this.lastId, socket, this, runCommand);
    const isProtected = sentinelRequirepass === '' && isKeptOut(server, socket.remoteAddress);
    const room = Math.min(maxclients, clientsThatFit(2 * maxclients) - server.clients.size);
    if (isProtected || clients.size >= room) {
      client.reply.error(isProtected ? PROTECTED : 'ERR max number of clients reached');
      return client.end();
    }
    if (tcpKeepalive > 0) socket.setKeepAlive(true, tcpKeepalive * 1000);
    clients.add(client);
    socket.on('close', () => clients.delete(client));
  }

  private announce(before: View, after: View): void {
    if (before.primary.member !== after.primary.member)
      this.log.info(
        { address: addressOf(after.primary) },
        'the Sentinel port names a different node as primary to its clients; no action is needed',
      );
    for (const client of this.clients) {
      if (client.subscriptions === 0) continue;
      for (const name of this.names)
        for (const event of eventsBetween(client.see(before), client.see(after), name))
          client.publish(...event);
      // A node that is cut off will miss the next change of primary, so make its subscribers connect to
      // another Sentinel.
      if (after.isDown && !before.isDown) client.end();
    }
  }
}
