import { History } from '../../compat-tests/sim/linearizability/history.js';
import type { Step } from '../../compat-tests/sim/linearizability/step.js';
import { type Actor, asValue, perform, type SharedObject } from './shared-object.js';

const AT_SERIAL = ['KV.AT', 'SERIAL'];
/** Few, so that clients meet, and pushes of unknown outcome are alike to the search. */
const NAMES = ['a', 'b', 'c'];
/** Two elements make a list a large one, of which registers propose only what changes. */
const PADDED = 3000;
const THERE = 'there';

/** A list that is pushed to at one end and popped at the other. */
export class SharedQueue implements SharedObject {
  readonly history: History;

  constructor(private readonly key: string) {
    this.history = new History([key]);
  }

  async act(actor: Actor): Promise<void> {
    const { key, history } = this;
    const choice = actor.random.below(7);
    if (choice === 0) return this.readAll(actor);
    const element = NAMES[actor.random.below(NAMES.length)];
    const isPush = choice <= 3;
    await perform(actor, history, {
      step: isPush ? { do: 'push', element } : { do: 'pop' },
      keys: [key],
      argv: [...AT_SERIAL, ...(isPush ? ['RPUSH', key, element.padEnd(PADDED)] : ['LPOP', key])],
      meaning: (reply) => ({ reply: isPush ? String(reply) : (asValue(reply) ?? '').trimEnd() }),
    });
  }

  async readAll(actor: Actor): Promise<void> {
    await perform(actor, this.history, {
      step: { do: 'get' },
      keys: [this.key],
      argv: [...AT_SERIAL, 'LRANGE', this.key, '0', '-1'],
      meaning: (reply) => ({
        reply: '',
        saw: [(reply as string[]).map((one) => one.trimEnd()).join() || null],
      }),
    });
  }
}

/** A set to which members are added, and from which they are removed. In the model each member is a key. */
export class SharedSet implements SharedObject {
  readonly history = new History(NAMES);

  constructor(private readonly key: string) {}

  async act(actor: Actor): Promise<void> {
    const choice = actor.random.below(5);
    if (choice === 0) return this.readAll(actor);
    const member = NAMES[actor.random.below(NAMES.length)];
    const step: Step = choice <= 2 ? { do: 'setnx', value: THERE } : { do: 'del' };
    await perform(actor, this.history, {
      step,
      keys: [member],
      argv: [...AT_SERIAL, step.do === 'del' ? 'SREM' : 'SADD', this.key, member],
      meaning: (reply) => ({ reply: String(reply) }),
    });
  }

  async readAll(actor: Actor): Promise<void> {
    await perform(actor, this.history, {
      step: { do: 'get' },
      keys: NAMES,
      argv: [...AT_SERIAL, 'SMEMBERS', this.key],
      meaning: (reply) => ({
        reply: '',
        saw: NAMES.map((name) => ((reply as string[]).includes(name) ? THERE : null)),
      }),
    });
  }
}
