import { BusyClient, count, RETRY_MS } from '../clients/client-habits.js';
import { ClientLink, type Command, errorIn, type LinkLevel, type Reply } from '../commands/client-link.js';
import type { SimWorld } from '../world/sim-world.js';

const MOVE_CHANCE = 0.1;
const LAST_TRIES = 5;
const BETWEEN_TRIES_MS = 3000;

/**
 * A RESP client with one pipeline under way at a time. It occasionally reconnects to a random node at a
 * random consistency level.
 */
export abstract class LinkClient extends BusyClient {
  private link: ClientLink | undefined;

  constructor(
    world: SimWorld,
    name: string,
    private readonly levels: readonly LinkLevel[],
    private readonly thinkMs: number,
  ) {
    super(world, name);
  }

  /** Sends a pipeline, and passes its last reply to `done`. The exchange appears in the timeline of `key`. */
  protected send(key: string, commands: readonly Command[], done?: (reply: Reply) => void): void {
    const { world, name } = this;
    const { random, queue } = world;
    if (this.link?.isOpen !== true || random.chance(MOVE_CHANCE)) {
      this.link?.close();
      this.node = random.pick(world.nodes);
      this.link = new ClientLink(this.node, random.pick(this.levels));
    }
    const text = commands.map((command) => command.join(' ')).join('; ');
    this.open = { what: () => text, node: this.node.address, at: queue.now };
    world.tell(`${name} sends to ${this.node.address}: ${text}`, [key]);
    this.link.send(commands, (replies) => {
      const reply = replies.at(-1)!;
      const error = errorIn(reply);
      world.tell(`${name} gets ${reply}`, [key]);
      if (error !== undefined) count(this.failures, `${commands.at(-1)![0]}: ${error.split(' ')[0]}`);
      done?.(reply);
      queue.defer(() => this.next(Math.max(this.thinkMs, error === undefined ? 0 : RETRY_MS)));
    });
  }
}

/** Splits text into commands at semicolons, and into arguments at spaces. */
export function commandsOf(text: string): Command[] {
  return text.split('; ').map((line) => line.split(' '));
}

/**
 * Runs commands at `SERIAL` in a healed cluster, with retries. If all tries fail, it reports a violation and
 * returns undefined.
 */
export function readAtEnd(world: SimWorld, text: string): readonly Reply[] | undefined {
  for (let tries = 0; tries < LAST_TRIES; tries++) {
    let replies: readonly Reply[] | undefined;
    const link = new ClientLink(world.random.pick(world.nodes), 'SERIAL');
    link.send(commandsOf(text), (all) => {
      replies = all;
    });
    world.runUntil(() => replies !== undefined);
    link.close();
    if (replies !== undefined && errorIn(replies) === undefined) return replies;
    world.runFor(BETWEEN_TRIES_MS);
  }
  world.checker.violation(`at the end this failed: ${text}`);
  return undefined;
}
