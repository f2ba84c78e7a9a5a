import { type ClientLink, type Command, errorIn, type Reply } from '../commands/client-link.js';
import type { ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimRandom } from '../world/sim-random.js';

const JOBS = 1000;
const INCR = ['INCR', 'count'];
const POP = ['LPOP', 'jobs'];
const PIPELINES: readonly (readonly Command[])[] = [
  [INCR],
  [INCR, INCR, INCR],
  [POP],
  [POP, POP],
  [['BLPOP', 'jobs', '1']],
  [['MULTI'], INCR, ['EXEC']],
];

/** A workload of `Growth`: clients count, take jobs and write new keys. */
export class QueueAndCounter {
  readonly hotKeys = ['count', 'jobs'];
  /** The numbers and jobs that clients were given. */
  private readonly given = new Set<number | string>();
  private readonly written: string[] = [];
  /** The commands that have no reply yet, or an error. */
  private readonly unknown = { count: 0, jobs: 0 };
  private keys = 0;

  constructor(
    private readonly scene: ThreeNodes,
    private readonly random: SimRandom,
  ) {
    scene.ask(scene.first, `RPUSH jobs ${Array.from({ length: JOBS }, (_, i) => `job${i}`).join(' ')}`);
  }

  get acknowledged(): number {
    return this.given.size + this.written.length;
  }

  send(link: ClientLink): void {
    const commands = this.random.pick(PIPELINES);
    const kind = commands.includes(INCR) ? 'count' : 'jobs';
    const isExec = commands[0][0] === 'MULTI';
    const key = `key${this.keys++}`;
    this.unknown[kind] += isExec ? 1 : commands.length;
    link.send([['SET', key, 'v'], ...commands], ([set, ...replies]) => {
      if (set === 'OK') this.written.push(key);
      for (const reply of isExec ? replies.slice(-1) : replies)
        if (errorIn(reply) === undefined) this.take(kind, reply);
      link.close();
    });
  }

  private take(kind: 'count' | 'jobs', reply: Reply): void {
    const value = Array.isArray(reply) ? reply.at(-1) : reply;
    this.unknown[kind]--;
    if (this.given.has(value)) this.scene.world.checker.violation(`two clients were given ${value}`);
    if (value !== null) this.given.add(value);
  }

  judge(): void {
    const { scene, written } = this;
    const ask = (line: string): string => scene.ask(scene.first, line);
    const numbers = [...this.given].filter((one) => typeof one === 'number').length;
    for (const [kind, taken, told] of [
      ['count', Number(ask('INCR count')) - 1, numbers],
      ['jobs', JOBS + 1 - Number(ask('RPUSH jobs last')), this.given.size - numbers],
    ] as const)
      if (!(taken >= told && taken <= told + this.unknown[kind]))
        scene.world.checker.violation(
          `${kind} has changed ${taken} times, after ${told} replies and ${this.unknown[kind]} errors`,
        );
    scene.expect(
      'the acknowledged keys',
      ask(`KV.AT ALL EXISTS ${written.join(' ')}`),
      String(written.length),
    );
  }
}
