import { BusyClient, count, RETRY_MS, SURELY_NOT } from '../clients/client-habits.js';
import { ClientLink, type Command, errorIn, type Reply } from '../commands/client-link.js';
import { RECOVERS_MS } from '../faults/coordinator-faults.js';
import type { Flushes, OpenFlush } from '../linearizability/flushes.js';
import type { Answer } from '../linearizability/history.js';
import { words } from '../linearizability/step.js';
import type { SimNode } from '../world/sim-node.js';
import type { SimWorld } from '../world/sim-world.js';
import type { Choice, Kind, SharedKeys } from './shared-keys.js';
import {
  answerOf,
  callsOf,
  NO_SUCH_KEY,
  type Sending,
  selecting,
  sendingOf,
  waysOf,
} from './step-commands.js';

export interface StepHabits {
  /** Average pause between a pipeline's last reply and the next pipeline, in ms. */
  readonly thinkMs: number;
  /** Longest gap between two chunks of a pipeline, in ms. */
  readonly gapMs: number;
  /** Most steps in one chunk of a pipeline. */
  readonly depth: number;
  /**
   * If set, a step sent through a healthy node must succeed within this time, in ms. Use it only in runs in
   * which one node fails at a time.
   */
  readonly replyWithinMs?: number;
  /** If true, some scripts are sent inside a transaction. */
  readonly hasQueuedScripts?: boolean;
  /** If true, some scripts run as long scripts. */
  readonly hasLongScripts?: boolean;
  /** Makes some steps flushes. No other client may use the databases that they empty. */
  readonly flushes?: {
    /** Share of the steps. */
    readonly chance: number;
    /** What a flush may empty: one database with `FLUSHDB`, or several with `FLUSHALL`. */
    readonly targets: readonly (readonly number[])[];
  };
}

/** The state that all step clients of a run share. */
export interface Workbench {
  /**
   * Picks a set of keys for a connection at `SERIAL`, or for one at a quorum level. Returns undefined if none
   * is usable at that level.
   */
  pick(isSerial: boolean, kind?: Kind): SharedKeys | undefined;
  /**
   * The ring epoch since which the cluster has been unsharded, or undefined if the newest ring is sharded.
   */
  readonly unshardedSince: number | undefined;
  /** The same for being unsharded or having shards. Such a cluster puts all keys into one order. */
  readonly orderedSince: number | undefined;
  /** Whether a connection at a quorum level may get keys of several slots. */
  readonly needsUnsharded: boolean;
  readonly flushes: Flushes | undefined;
}

/** A step that has been sent and awaits its reply. */
interface Sent {
  readonly object: SharedKeys;
  readonly choice: Choice;
  readonly text: string;
  readonly at: number;
  /**
   * Returns true if the client's node knew the cluster to be unsharded when the step was sent, and the
   * cluster has stayed so.
   */
  readonly isUnsharded: () => boolean;
  /** The same for `orderedSince`. */
  readonly isOrdered: () => boolean;
}

const MOST_CHUNKS = 3;
const SERIAL_CHANCE = 0.3;
const ALL_CHANCE = 0.1;
const WATCH_CHANCE = 0.25;
const MOVE_CHANCE = 0.05;
const QUEUED_CHANCE = 0.2;
const LONG_CHANCE = 0.25;
/** Share of the flushes that stand in a transaction or script, where they may. */
const ENCLOSED_CHANCE = 0.5;
/** Most steps before an enclosed flush, and after it. */
const MOST_AROUND = 2;
/** Share of the steps that repeat a failed flush, as its error advises. */
const REPEAT_CHANCE = 0.3;
/**
 * Order is not checked for steps sent within this time after a message went astray, in ms. The message may
 * still arrive or time out.
 */
const STRAYS_MS = 10_000;
const OTHER_SLOT = /^CROSSSLOT|non local key/;
/** The refusals of a flush among other commands: by a cluster without one order, or by shards in a script. */
const FLUSH_ALONE = /cannot run with other commands.*send the flush separately/;
const SCRIPT_FLUSH = /a script cannot flush a sharded cluster/;
/** The rest of this error says whether the flush may have taken effect. */
const STOPPING = 'ERR the node is stopping; ';
const STOPPED = 'ERR the node has stopped';

/**
 * A client that sends pipelines of steps on shared keys to the real server code, and records them in the
 * keys' histories.
 */
export class StepClient extends BusyClient {
  /** Number of steps whose replies were recorded in a history. */
  steps = 0;
  private link: ClientLink | undefined;
  protected isSerial = false;
  /** If true, a connection that replaces a useless one has the same level. */
  protected readonly keepsLevel: boolean = false;
  private connections = 0;
  private number = 0;
  private awaited = 0;
  protected hasFailed = false;

  constructor(
    world: SimWorld,
    name: string,
    protected readonly bench: Workbench,
    protected readonly habits: StepHabits,
  ) {
    super(world, name);
  }

  protected ask(): void {
    const { random, missedFlush } = this.world;
    if (this.link?.isOpen !== true || random.chance(this.hasFailed ? 0.3 : MOVE_CHANCE)) this.connect();
    if (missedFlush?.isQuiet) this.next(RETRY_MS);
    else this.begin(() => this.sendChunks(1 + random.below(MOST_CHUNKS)));
  }

  /** Begins a pipeline, if the connection can be used. `send` sends its steps, and then calls `answered`. */
  protected begin(send: (object: SharedKeys) => void): void {
    const { queue } = this.world;
    this.hasFailed = false;
    const fitsMode = this.isSerial || !this.bench.needsUnsharded || this.modeCheck()();
    const usable = this.node.instance?.node.ready === true && fitsMode;
    const object = usable ? this.bench.pick(this.isSerial) : undefined;
    if (object === undefined) {
      this.connect(undefined, this.keepsLevel ? this.isSerial : undefined);
      return this.next(RETRY_MS);
    }
    this.open = { what: () => 'a pipeline of steps', node: this.node.address, at: queue.now };
    this.awaited++;
    send(object);
  }

  protected connect(node?: SimNode, isSerial?: boolean): void {
    const { random, nodes } = this.world;
    this.link?.close();
    this.node = node ?? random.pick(nodes);
    this.isSerial = isSerial ?? (this.bench.pick(false) === undefined || random.chance(SERIAL_CHANCE));
    const isAll = this.habits.replyWithinMs === undefined && random.chance(ALL_CHANCE);
    this.link = new ClientLink(this.node, this.isSerial ? 'SERIAL' : isAll ? 'ALL' : 'QUORUM');
    this.connections++;
  }

  private sendChunks(left: number): void {
    if (left === 0 || !this.link!.isOpen) return this.answered();
    const { random, queue } = this.world;
    const goOn = (): void =>
      void queue.after(this.habits.gapMs * random.next() ** 3, () => this.sendChunks(left - 1));
    let object = this.bench.pick(this.isSerial);
    for (let steps = 1 + random.below(this.habits.depth); steps > 0 && object !== undefined; steps--) {
      this.maybeFlush(object);
      const choice = this.choose(object);
      if (choice.step.do === 'pay' && random.chance(WATCH_CHANCE))
        return this.watch(object, choice, choice.step.amount, goOn);
      this.take(object, choice);
      if (random.chance(0.3)) object = this.bench.pick(this.isSerial);
    }
    goOn();
  }

  protected choose(object: SharedKeys): Choice {
    return object.choose(`${this.name}.${++this.number}`, this.world.random);
  }

  private maybeFlush(object: SharedKeys): void {
    if (this.bench.flushes === undefined) return;
    const { random } = this.world;
    const { chance, targets } = this.habits.flushes!;
    const { unsettled, isTooDoubtful } = this.bench.flushes;
    if (unsettled === undefined ? !isTooDoubtful && random.chance(chance) : random.chance(REPEAT_CHANCE))
      this.flush(object, unsettled ?? random.pick(targets));
  }

  /** Sends a flush. In a cluster with one order it may be one step with reads and writes of `object`. */
  protected flush(object: SharedKeys, dbs: readonly number[]): void {
    const { random } = this.world;
    const flushes = this.bench.flushes!;
    const some = (): Choice[] =>
      Array.from({ length: random.below(MOST_AROUND + 1) }, () => this.choose(object));
    const isEnclosed = this.modeCheck('orderedSince')() && random.chance(ENCLOSED_CHANCE);
    const choice = isEnclosed
      ? object.together([...some(), object.flush(dbs), ...some()])
      : object.flush(dbs);
    this.take(object, choice, flushes.ask(this.name, dbs, isEnclosed ? object.history : undefined));
  }

  protected take(object: SharedKeys, choice: Choice, flush?: OpenFlush): void {
    const { random } = this.world;
    const { step, keys } = choice;
    const calls = callsOf(object, choice);
    const mayScript = flush === undefined || step.do === 'flush' || this.modeCheck()();
    const way = mayScript ? random.pick(waysOf(object, choice, calls)) : 'transaction';
    const isPlainRead = !this.isSerial && step.do === 'get' && keys.length === 1 && way !== 'script';
    const isFresh = isPlainRead ? this.freshnessCheck() : () => true;
    const isScript = way.endsWith('script');
    const isLong = isScript && this.habits.hasLongScripts && random.chance(LONG_CHANCE);
    const mayQueue = object.usage !== 'any slots' || keys.length === 1;
    const isQueued = isScript && mayQueue && this.habits.hasQueuedScripts && random.chance(QUEUED_CHANCE);
    const how = `${isQueued ? 'queued ' : ''}${isLong ? 'long ' : ''}${way}`;
    const sending = sendingOf(way, calls, keys, random, { isLong, isQueued });
    const answerTo = (results: readonly Reply[]): Answer | undefined => {
      // A blocking pop that timed out does not prove that the list was empty: it may have waited behind
      // another client, which then did not take its element.
      const isVain = way === 'blocking command' && results[0] === null;
      return isFresh() && !isVain ? answerOf(object, step, results) : undefined;
    };
    this.send(object, choice, how, sending, answerTo, flush);
  }

  /**
   * Runs a payment as an optimistic transaction: it watches the accounts, reads them, and writes the new
   * balances. Like most programs, it does not give up when a `WATCH` fails.
   */
  private watch(object: SharedKeys, choice: Choice, amount: number, goOn: () => void): void {
    const { keys } = choice;
    const each = (word: string): Command[] =>
      selecting(keys.map(({ db, name }) => ({ db, command: [word, name] })));
    const commands = [...each('WATCH'), ...each('GET')];
    const isFresh = this.isSerial ? () => true : this.freshnessCheck();
    const write = (replies: readonly Reply[], isGuarded: boolean): void => {
      const read = replies.filter((_, i) => commands[i][0] === 'GET').map(Number);
      const values = [read[0] - amount, read[1] + amount];
      const calls = keys.map(({ db, name }, i) => ({ db, command: ['SET', name, String(values[i])] }));
      const sending = sendingOf('transaction', calls, keys, this.world.random);
      // A second `WATCH` comes too late for the balances that were read.
      if (!isGuarded && this.world.random.chance(0.5)) this.link!.send(each('WATCH'), () => {});
      this.send(object, choice, 'watch', sending, () => {
        if (!isGuarded)
          this.world.checker.violation(`${this.name}: EXEC ran after a failed WATCH`, keys[0].name);
        return { reply: values.join(' ') };
      });
    };
    this.link!.send(commands, (replies) =>
      this.world.queue.defer(() => {
        const hasWatchFailed = replies.some(
          (reply, i) => commands[i][0] === 'WATCH' && reply instanceof Error,
        );
        if (hasWatchFailed && this.link!.isOpen) write(replies, false);
        else if (errorIn(replies) === undefined && isFresh()) write(replies, true);
        else this.link!.send([['UNWATCH']], () => {});
        goOn();
      }),
    );
  }

  /**
   * Sends a step and records its outcome in the history. `answerTo` converts the replies, and returns
   * undefined for a read that has no guarantees and is left out.
   */
  private send(
    object: SharedKeys,
    choice: Choice,
    way: string,
    { commands, replyIn, resultsIn }: Sending,
    answerTo: (results: readonly Reply[]) => Answer | undefined,
    flush?: OpenFlush,
  ): void {
    const { world, name } = this;
    const keys = choice.keys.map((key) => key.name);
    const text = `${words(choice.step)} ${keys.join(' ')} by ${way}`;
    const [isUnsharded, isOrdered] = [this.modeCheck(), this.modeCheck('orderedSince')];
    const sent: Sent = { object, choice, text, at: world.queue.now, isUnsharded, isOrdered };
    // A lone flush reaches every history through `Flushes`.
    const open = choice.step.do === 'flush' ? undefined : object.history.ask(name, choice.step, keys);
    const concerned = flush === undefined ? object.history.keys : undefined;
    world.tell(`${name} sends to ${this.node.address}: ${text}`, concerned);
    this.awaited++;
    this.link!.send(commands, (replies) => {
      const reply = replyIn(replies);
      world.tell(`${name} gets for ${text}: ${reply}`, concerned);
      const error = errorIn(reply);
      const failure = error === NO_SUCH_KEY ? undefined : error;
      this.checkPromptness(sent, failure);
      const isRefused = failure !== undefined && this.isRefusal(sent, failure, reply);
      if (flush !== undefined) this.endFlush(flush, sent, failure, isRefused);
      if (open === undefined) return this.answered();
      if (isRefused) open.notApplied();
      else if (failure !== undefined) object.inDoubt++;
      else if (!object.isClosed) {
        const answer = reply === null && way === 'watch' ? undefined : answerTo(resultsIn(reply));
        if (answer === undefined) open.notApplied();
        else {
          open.answered({ ...answer, connection: this.orderOf(sent) });
          this.steps++;
        }
      }
      this.answered();
    });
  }

  private endFlush(flush: OpenFlush, sent: Sent, failure: string | undefined, isRefused: boolean): void {
    const isEnclosed = sent.choice.step.do === 'all';
    const isStep = isEnclosed || sent.isOrdered();
    const outcome = isRefused ? 'refused' : failure === undefined ? 'done' : 'in doubt';
    count(
      this.world.struck,
      `flush ${isEnclosed ? 'within a step' : isStep ? 'as a step' : 'by a cut'}: ${outcome}`,
    );
    if (isRefused) flush.notApplied();
    else flush.ended({ isDone: failure === undefined, isStep, connection: this.connectionOf(sent) });
  }

  /**
   * Returns true if the failure proves that nothing was applied. Reports a violation for an error that no
   * fault explains.
   */
  private isRefusal(sent: Sent, failure: string, reply: Reply): boolean {
    const { object, choice, isUnsharded } = sent;
    this.hasFailed = true;
    count(this.failures, `step: ${failure.replace(/\d+/g, '#').slice(0, 100)}`);
    if (object.isClosed) return false;
    if (OTHER_SLOT.test(failure)) {
      if (object.suitsShards || isUnsharded()) this.complain(sent, `was refused: ${failure}`);
      return true;
    }
    if (FLUSH_ALONE.test(failure) && !Array.isArray(reply) && !sent.isOrdered()) return true;
    if (SCRIPT_FLUSH.test(failure) && !Array.isArray(reply) && !isUnsharded()) return true;
    if (choice.step.do === 'flush' && failure.startsWith(STOPPING)) return SURELY_NOT.test(failure);
    if (failure.startsWith(STOPPED)) return choice.step.do === 'get';
    if (failure.startsWith('ERR')) this.complain(sent, `was refused: ${failure}`);
    if (Array.isArray(reply) && (isUnsharded() || object.usage === 'any slots'))
      this.complain(sent, `has failed in part: ${reply}`);
    return choice.step.do === 'get' || SURELY_NOT.test(failure) || failure.startsWith('EXECABORT');
  }

  private checkPromptness(sent: Sent, failure: string | undefined): void {
    const { replyWithinMs } = this.habits;
    if (replyWithinMs === undefined || this.node.wellSince > sent.at - RECOVERS_MS) return;
    const waited = Math.round(this.world.queue.now - sent.at);
    if (failure !== undefined) this.complain(sent, `failed beside a healthy majority: ${failure}`);
    else if (waited > replyWithinMs) this.complain(sent, `took ${waited} ms beside a healthy majority`);
  }

  /**
   * Returns the name of the connection whose order the step must keep, or undefined if no order is
   * guaranteed. Order requires messages in TCP order, and keys that share a register.
   */
  private orderOf(sent: Sent): string | undefined {
    return sent.object.suitsShards || sent.isUnsharded() ? this.connectionOf(sent) : undefined;
  }

  private connectionOf({ at }: Sent): string | undefined {
    return this.world.network.strayedAt > at - STRAYS_MS ? undefined : `${this.name} ${this.connections}`;
  }

  /**
   * Returns a function that is true if the client's node knew the cluster to be unsharded at this call, and
   * the cluster has stayed unsharded since. `mode` may name another property.
   */
  private modeCheck(mode: 'unshardedSince' | 'orderedSince' = 'unshardedSince'): () => boolean {
    const since = this.bench[mode];
    const { node } = this.node.instance ?? {};
    const knows = since !== undefined && node?.ready === true && node.topology.epoch >= since;
    return () => knows && this.bench[mode] === since;
  }

  /**
   * Returns a function that is true if a quorum read begun at this call must be fresh. Such a read bypasses
   * the register, so no replica may have lost data. If the operator has set `sloppy yes`, the node must also
   * have kept a majority, because it would answer without one.
   */
  private freshnessCheck(): () => boolean {
    const { world } = this;
    const { node } = this.node.instance!;
    const { membershipVersion } = node.topology;
    const hasMajority = (): boolean => {
      const { topology } = node;
      return (
        topology.membershipVersion === membershipVersion && topology.liveReplicas(0) >= topology.majorityOf(0)
      );
    };
    return () => world.remembers && (world.settings.sloppy !== true || hasMajority());
  }

  private complain({ object, text }: Sent, what: string): void {
    this.world.checker.violation(
      `${this.name} at ${this.node.address}: ${text} ${what}`,
      object.keys[0].name,
    );
  }

  protected answered(): void {
    if (--this.awaited > 0) return;
    this.world.queue.defer(() => this.next(this.hasFailed ? RETRY_MS : this.habits.thinkMs));
  }
}
