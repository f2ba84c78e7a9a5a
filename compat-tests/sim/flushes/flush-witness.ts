import type { Step } from '../linearizability/step.js';
import type { Choice, SharedKeys } from '../unsharded/shared-keys.js';
import { StepClient } from '../unsharded/step-client.js';
import type { SimNode } from '../world/sim-node.js';
import type { MissedFlush } from '../world/sim-world.js';

const LOOK_MS = 10;
const MOST_DRAWS = 30;
/** Texts show a fault best: a counter or list forgets by itself what is older than a flush. */
const TEXTS_CHANCE = 0.75;
/** Steps that leave a value in their first key. */
const FILLING: readonly Step['do'][] = ['set', 'append', 'incr', 'pay', 'push'];
/** Steps that write something of the value that they find in their first key. */
const CARRYING: readonly Step['do'][] = ['append', 'incr', 'pay', 'push', 'move', 'rename', 'copy'];

/** The key that the witness has filled for a fault, and what it does next. */
interface Plot {
  readonly missed: MissedFlush;
  readonly object: SharedKeys;
  readonly filled: Choice;
  leader?: SimNode | undefined;
  stage: 'flush' | 'build' | 'read';
}

/**
 * The client of `flushFaults`. It fills a key, starts the fault, and flushes through another node. Then it
 * asks the leader, which may still hold the flushed value, to build on it.
 */
export class FlushWitness extends StepClient {
  protected override readonly keepsLevel = true;
  private plot: Plot | undefined;

  protected override ask(): void {
    const missed = this.world.missedFlush;
    if (this.plot?.stage === 'read') this.read(this.plot);
    else if (missed === undefined || this.bench.flushes!.isTooDoubtful) this.next();
    else if (this.plot?.missed !== missed) this.fill(missed);
    else if (this.plot.stage === 'build' && !this.hasFailed) this.buildOn(this.plot);
    else this.flushWithout(this.plot);
  }

  protected override next(): void {
    super.next(LOOK_MS);
  }

  private fill(missed: MissedFlush): void {
    this.connect();
    this.begin((any) => {
      const object = this.world.random.chance(TEXTS_CHANCE) ? this.bench.pick(this.isSerial, 'texts')! : any;
      const filled = this.draw(object, ({ step }) => FILLING.includes(step.do));
      this.plot = { missed, object, filled, stage: 'flush' };
      this.take(object, filled);
      this.answered();
    });
  }

  private flushWithout(plot: Plot): void {
    const { missed, object, filled } = plot;
    const { nodes, random } = this.world;
    plot.leader ??= missed.strike(filled.keys[0].name);
    if (plot.leader === undefined) return this.next();
    plot.stage = 'flush';
    this.connect(random.pick(nodes.filter((node) => node !== plot.leader)), this.isSerial);
    this.begin(() => {
      plot.stage = 'build';
      const { targets } = this.habits.flushes!;
      this.flush(object, random.pick(targets.filter((dbs) => dbs.includes(filled.keys[0].db))));
      this.answered();
    });
  }

  private buildOn(plot: Plot): void {
    const { missed, object, filled } = plot;
    plot.stage = 'read';
    this.connect(plot.leader, this.isSerial);
    this.begin(() => {
      const isApt = ({ step, keys }: Choice): boolean =>
        CARRYING.includes(step.do) && keys[0] === filled.keys[0];
      this.take(object, this.draw(object, isApt));
      this.answered();
    });
    missed.endSoon();
  }

  /** Reads the keys after the fault, before the next write or flush can hide what it has left. */
  private read({ missed, object }: Plot): void {
    if (this.world.missedFlush === missed) return this.next();
    this.plot = undefined;
    this.connect(undefined, this.isSerial);
    this.begin(() => {
      this.take(object, { step: { do: 'get' }, keys: object.keys });
      this.answered();
    });
  }

  /** Returns a step that is apt, if the object has one, and otherwise any. */
  private draw(object: SharedKeys, isApt: (choice: Choice) => boolean): Choice {
    const choices = Array.from({ length: MOST_DRAWS }, () => this.choose(object));
    return choices.find(isApt) ?? choices[0];
  }
}
