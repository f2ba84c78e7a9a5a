import { BusyClient } from '../clients/client-habits.js';
import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';
import { ClientLink, type Command, errorIn, type Reply } from './client-link.js';

/**
 * Commands of every family. `@` stands for a key prefix. Even if some of them fail, Redis would answer none
 * of the others with `ERR`.
 */
const TOUR = `
  SET @string 1; INCR @string; SET @lock me NX PX 60000; EXPIRE @string 3600; MGET @string @lock; COPY @string @copy
  SETBIT @bits 7 1; PFADD @sketch a b; PFCOUNT @sketch; GEOADD @places 13.4 52.5 here
  HSET @hash a 1 b 2; HINCRBY @hash a 1; HEXPIRE @hash 3600 FIELDS 1 b; HGETALL @hash
  RPUSH @list a b c; LMOVE @list @other LEFT RIGHT; BLPOP @list 0.1; SORT @list ALPHA
  SADD @set a b; SUNIONSTORE @union @set; SREM @set a; ZADD @zset 1 a 2 b; ZINCRBY @zset 1 a; BZPOPMIN @zset 0.1
  XGROUP CREATE @stream group 0 MKSTREAM; XADD @stream * a 1; XADD @stream IDMP producer one * a 2
  XREADGROUP GROUP group me STREAMS @stream >; XREAD BLOCK 100 STREAMS @stream 0
  WATCH @lock; MULTI; HSET @hash c 3; LPUSH @list d; EXEC
  EVAL return(redis.call('SADD',KEYS[1],'c')) 1 @set; PUBLISH news hello
  DEL @string @lock @copy @bits @sketch @places @hash @list @other @set @union @zset @stream`
  .trim()
  .split(/\s*[;\n]\s*/);

/** Matches transient errors. Even without faults, a message can take longer than a short request timeout. */
const PASSING = /^(NOQUORUM|OVERLOADED)/;
const TRIES = 5;
const BETWEEN_TRIES_MS = 3000;

/**
 * A client that sends commands of every family to random nodes. During faults the commands may fail, but none
 * may be rejected as invalid with `ERR`.
 */
export class TourClient extends BusyClient {
  private tours = 0;

  constructor(
    world: SimWorld,
    private readonly thinkMs: number,
  ) {
    super(world, 'tourist');
  }

  protected ask(): void {
    const { random, nodes, queue } = this.world;
    const node = random.pick(nodes);
    this.open = { what: () => 'commands of every family', node: node.address, at: queue.now };
    this.tour(node, (errors) => {
      const refused = errors.find(({ error }) => /^ERR (?!the node has stopped)/.test(error));
      if (refused !== undefined) this.complain(node, refused);
      queue.defer(() => this.next(this.thinkMs));
    });
  }

  /**
   * Checks after the heal that every node answers every command without an error. Transient errors are
   * retried.
   */
  checkAll(): void {
    for (const node of this.world.nodes) {
      let errors = this.awaitTour(node);
      for (let tries = 1; tries < TRIES && PASSING.test(errors[0]?.error ?? ''); tries++) {
        this.world.runFor(BETWEEN_TRIES_MS);
        errors = this.awaitTour(node);
      }
      if (errors.length > 0) this.complain(node, errors[0]);
    }
  }

  private awaitTour(node: SimNode): readonly Failure[] {
    let errors: readonly Failure[] | undefined;
    this.tour(node, (all) => {
      errors = all;
    });
    this.world.runUntil(() => errors !== undefined);
    return errors ?? [{ line: 'some command', error: 'no answer' }];
  }

  private tour(node: SimNode, done: (errors: readonly Failure[]) => void): void {
    const tag = `{tour${++this.tours}}`;
    const commands = TOUR.map((line): Command => line.replaceAll('@', tag).split(' '));
    const link = new ClientLink(node);
    link.send(commands, (replies) => {
      this.world.queue.defer(() => link.close());
      done(replies.flatMap(failureOf));
    });
  }

  private complain({ address }: SimNode, { line, error }: Failure): void {
    this.world.checker.violation(`${address} refuses ${line.replaceAll('@', '')}: ${error}`);
  }
}

interface Failure {
  readonly line: string;
  readonly error: string;
}

function failureOf(reply: Reply, index: number): Failure[] {
  const error = errorIn(reply);
  return error === undefined ? [] : [{ line: TOUR[index], error }];
}
