import { IN_DOUBT } from '../checks/service-watch.js';
import type { BusyClient } from '../clients/client-habits.js';
import { ClientLink, errorIn, type Reply } from '../commands/client-link.js';
import type { SimWorld } from '../world/sim-world.js';
import { commandsOf, LinkClient, readAtEnd } from './link-client.js';

const READ_AGAIN_MS = 500;

/**
 * Checks that a read at `SERIAL`, sent `request-timeout` after "may have been applied", shows the final
 * outcome.
 */
export class Finality {
  readonly clients: readonly BusyClient[];
  /** For each key with a write in doubt, the reply of the first successful read after the timeout. */
  readonly outcomes = new Map<string, Reply>();

  constructor(
    private readonly world: SimWorld,
    thinkMs: number,
  ) {
    const doubted = (key: string): void =>
      void world.queue.after(world.settings.requestTimeoutMs, () => this.read(key));
    this.clients = world.nodes.map((_, i) => new Claimer(world, `claimer${i}`, thinkMs, doubted));
  }

  check(): void {
    for (const [key, outcome] of this.outcomes) {
      const last = readAtEnd(this.world, `GET ${key}`)?.[0];
      if (last !== outcome)
        this.world.checker.violation(`${key} was ${outcome} after a write in doubt, and ${last} later`, key);
    }
  }

  private read(key: string): void {
    const { world } = this;
    if (world.calm) return;
    const link = new ClientLink(world.random.pick(world.nodes), 'SERIAL');
    link.send([['GET', key]], ([reply]) => {
      world.tell(`the outcome at ${link.node.address} is ${reply}`, [key]);
      world.queue.defer(() => link.close());
      if (errorIn(reply) === undefined) this.outcomes.set(key, reply);
      else world.queue.after(READ_AGAIN_MS, () => this.read(key));
    });
  }
}

/** A client that writes each key once with `SET NX`, and reports writes whose outcome is in doubt. */
class Claimer extends LinkClient {
  private claims = 0;

  constructor(
    world: SimWorld,
    name: string,
    thinkMs: number,
    private readonly doubted: (key: string) => void,
  ) {
    super(world, name, ['QUORUM', 'SERIAL'], thinkMs);
  }

  protected ask(): void {
    const key = `{${this.name}}${++this.claims}`;
    this.send(key, commandsOf(`SET ${key} mine NX`), (reply) => {
      if (reply === null) this.world.checker.violation(`the only claim of ${key} was refused`, key);
      if (IN_DOUBT.test(errorIn(reply) ?? '')) this.doubted(key);
    });
  }
}
