import { connect, createServer, type Server, type Socket } from 'node:net';

/**
 * A TCP load balancer of a test's own: each new connection goes to the first node that takes it, as behind
 * HAProxy or a Kubernetes Service.
 */
export class Balancer<Node = number> {
  /** A connection to a node has ended. */
  onCut: () => void = () => {};
  private readonly server: Server;
  private readonly clients = new Set<Socket>();

  /** Without `dial` a node is a port of 127.0.0.1. */
  constructor(
    private readonly nodes: () => readonly Node[],
    private readonly dial = (port: Node): Socket => connect({ port: Number(port), host: '127.0.0.1' }),
  ) {
    this.server = createServer({ noDelay: true }, (client) => {
      this.clients.add(client);
      client.on('error', () => {});
      client.on('close', () => this.clients.delete(client));
      this.lead(client, this.nodes());
    });
  }

  /** Resolves with its port. */
  listen(): Promise<number> {
    return new Promise((resolve) => {
      this.server.listen(0, '127.0.0.1', () => {
        const address = this.server.address();
        resolve(typeof address === 'object' && address !== null ? address.port : 0);
      });
    });
  }

  close(): void {
    this.server.close();
    for (const client of this.clients) client.destroy();
  }

  private lead(client: Socket, choices: readonly Node[]): void {
    if (choices.length === 0) return void client.destroy();
    let isOpen = false;
    const node = this.dial(choices[0]).setNoDelay(true);
    node.once('connect', () => {
      isOpen = true;
      client.pipe(node).pipe(client);
    });
    node.on('error', () => (isOpen ? client.destroy() : this.lead(client, choices.slice(1))));
    node.on('close', () => {
      if (!isOpen) return;
      client.destroy();
      this.onCut();
    });
    client.on('close', () => node.destroy());
  }
}
