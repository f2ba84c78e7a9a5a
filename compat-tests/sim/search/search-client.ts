import { BusyClient, count } from '../clients/client-habits.js';
import { ClientLink, type Command, errorIn, type Reply } from '../commands/client-link.js';
import type { SimWorld } from '../world/sim-world.js';

/** The errors that a fault may cause. */
const EXCUSED = /^(NOQUORUM|CLUSTERDOWN|TRYAGAIN|MISCONF|IOERR|connection)/;

/** A client's next request, and the check of its last reply. */
export type Request = readonly [commands: readonly Command[], judge: (reply: Reply) => void];

/** Reports a violation unless the reply is an error that a fault may cause. */
export function excuse({ checker }: SimWorld, what: string, reply: Reply): void {
  if (!EXCUSED.test(errorIn(reply) ?? '')) checker.violation(`${what} fails: ${reply}`);
}

/** Sends each request to a random node. */
export class SearchClient extends BusyClient {
  constructor(
    world: SimWorld,
    name: string,
    private readonly thinkMs: number,
    private readonly nextRequest: () => Request,
  ) {
    super(world, name);
  }

  protected ask(): void {
    const { random, nodes, queue } = this.world;
    const [commands, judge] = this.nextRequest();
    const link = new ClientLink(random.pick(nodes));
    const what = (): string =>
      commands
        .flat()
        .map((word) => (word.includes('\n') ? 'SCRIPT' : word))
        .join(' ');
    this.open = { what, node: link.node.address, at: queue.now };
    link.send([['SELECT', '0'], ...commands], (replies) => {
      const reply = replies.at(-1)!;
      this.world.tell(`${this.name} at ${link.node.address}: ${what()}: ${reply}`);
      if (reply instanceof Error)
        count(
          this.failures,
          `${reply.message.split(' ')[0].replace(/\d+:/, ' missing')} of ${commands[0][0]}`,
        );
      judge(reply);
      queue.defer(() => {
        link.close();
        this.next(this.thinkMs);
      });
    });
  }
}
