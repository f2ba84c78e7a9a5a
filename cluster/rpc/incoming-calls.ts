import type { Clock, Vitals } from '../environment.js';
import type { CallDone } from './peer-calls.js';
import type { Progress } from './progress.js';
import { DECLINED, type StepId } from './steps.js';
import type { PeerId } from './transport.js';

/** Who waited for an answer so long ago still does, ms: well below what it takes until a silent node is done without. */
const SURE_MS = 400;
/** A call is claimed after so many late answers. */
const CLAIM_AFTER = 2;

const AWAITED = '1';
const GIVEN_UP = '0';

/** A command that another node has sent here for one of its clients. */
export class IncomingCall {
  /** Its sender has told its client already. */
  isAnswered = false;
  /** It will not run here. Its reply is a decline, in case its sender still waits. */
  isGivenUp = false;
  /** Which connection with its sender it came over, or was last asked about. */
  link = 0;
  step: StepId | undefined;
  /** Answers of its sender that came too late because a node was busy. */
  lateAnswers = 0;
  /** `Vitals.stoppedMs` when this node claimed it; -1: it has not. */
  claimedAtStop = -1;

  constructor(
    private readonly calls: IncomingCalls,
    readonly from: PeerId,
    /** It goes by this number there. */
    readonly id: number,
    readonly payload: string,
    /** See `Progress.cutoff`. All times here are by `Clock.elapsed`. */
    readonly deadline: number,
    /** The latest time at which its sender is known to have waited for it. */
    public awaitedAt: number,
    /** To be called once. */
    readonly reply: (answer: string) => void,
  ) {}

  /** It was not begun here: its sender may try it elsewhere, or again. */
  decline(): void {
    this.reply(DECLINED);
  }

  /** Its sender may have given it up: see `IncomingCalls`. */
  get isDoubtful(): boolean {
    return this.calls.doubts(this);
  }

  /** Whether a register must ask the sender before it runs the call: see `SenderCheck`. */
  isStale(now: number): boolean {
    return this.calls.isStale(this, now);
  }

  /** Asks whether its sender still waits, and asks again until an answer comes promptly. */
  confirm(goOn: (isAwaited: boolean) => void): void {
    this.calls.confirm({ call: this, goOn, needsPromptAnswer: true });
  }

  /** Asks once whether its sender still waits. The answer may be old when it arrives. */
  askSender(goOn: (isAwaited: boolean) => void): void {
    this.calls.confirm({ call: this, goOn, needsPromptAnswer: false });
  }
}

interface Doubt {
  readonly call: IncomingCall;
  readonly goOn: (isAwaited: boolean) => void;
  readonly needsPromptAnswer: boolean;
}

export interface IncomingWorld {
  readonly clock: Clock;
  readonly progress: Pick<Progress, 'cutoff' | 'quietMs'>;
  readonly vitals: Pick<Vitals, 'stoppedMs'>;
  /** All members understand claims. */
  mayClaim(): boolean;
  /** ms */
  requestTimeout(): number;
  /** Asks the peer about its calls with these numbers. */
  ask(peer: PeerId, ids: string, done: CallDone, isClaim: boolean): void;
  /** Answers to the peer wait for room. A question queues behind them, so asking keeps further answers from piling up. */
  isCongested(peer: PeerId): boolean;
}

/**
 * Commands that have lain unread here, while this node stood still or the wire did, may have been tried elsewhere meanwhile, and newer ones have
 * taken effect. So their senders are asked first, whose clocks say nothing about ours: an answer is as old as its question at most.
 *
 * A node that goes from one long task to the next reads every answer too late. It then *claims* the calls: the sender
 * agrees never to try them elsewhere, and tells its clients "may have been applied" if it loses this node.
 *
 * Promises: no unclaimed plain write is begun that its sender gave up more than `SURE_MS` ago, or with a connection that is known to have ended; what a peer has sent
 * stays in its order.
 */
export class IncomingCalls {
  /** By peer, in their order. */
  private readonly doubtful = new Map<PeerId, Doubt[]>();
  /** By peer: how many connections with it have ended. */
  private readonly links: number[] = [];

  constructor(private readonly world: IncomingWorld) {}

  /** A call that was sent so long ago. */
  take(
    from: PeerId,
    id: number,
    payload: string,
    ageMs: number,
    budgetMs: number,
    reply: IncomingCall['reply'],
  ): IncomingCall {
    const sentAt = this.world.clock.elapsed() - ageMs;
    const call = new IncomingCall(this, from, id, payload, sentAt + budgetMs, sentAt, reply);
    call.link = this.linkOf(from);
    return call;
  }

  /** The peer tries its calls elsewhere, at once. */
  linkDown(peer: PeerId): void {
    this.links[peer] = this.linkOf(peer) + 1;
  }

  private linkOf(peer: PeerId): number {
    return this.links[peer] ?? 0;
  }

  doubts({ from, awaitedAt, link, claimedAtStop }: IncomingCall): boolean {
    if (link !== this.linkOf(from) || this.world.isCongested(from)) return true;
    if (claimedAtStop !== -1 && claimedAtStop === this.world.vitals.stoppedMs()) return false;
    return this.doubtful.has(from) || this.world.clock.elapsed() >= awaitedAt + SURE_MS;
  }

  isStale({ from, awaitedAt }: IncomingCall, now: number): boolean {
    return now >= awaitedAt + this.world.requestTimeout() || this.world.isCongested(from);
  }

  confirm(doubt: Doubt): void {
    const { from } = doubt.call;
    const before = this.doubtful.get(from);
    if (before !== undefined) return void before.push(doubt);
    this.doubtful.set(from, [doubt]);
    // Together with what came at the same time.
    this.world.clock.defer(() => this.askAbout(from));
  }

  private askAbout(peer: PeerId): void {
    const { world } = this;
    const calls = this.doubtful.get(peer)!.map(({ call }) => call);
    const [askedAt, stoppedMs] = [world.clock.elapsed(), world.vitals.stoppedMs()];
    const isClaim = calls.some(({ lateAnswers }) => lateAnswers >= CLAIM_AFTER) && world.mayClaim();
    const done: CallDone = (answer) => {
      if (isClaim && answer !== null) for (const call of calls) call.claimedAtStop = stoppedMs;
      this.answered(peer, calls.length, askedAt, answer);
    };
    world.ask(peer, calls.map(({ id }) => id).join(), done, isClaim);
  }

  private answered(peer: PeerId, asked: number, askedAt: number, answer: string | null): void {
    const doubts = this.doubtful.get(peer)!;
    this.doubtful.delete(peer);
    const tookMs = this.world.clock.elapsed() - askedAt;
    const isLateForWork = tookMs >= SURE_MS && this.world.progress.quietMs < tookMs;
    for (const [i, doubt] of doubts.entries()) {
      const { call, goOn, needsPromptAnswer } = doubt;
      if (i < asked && (answer === null || answer[i] === GIVEN_UP)) {
        goOn(false);
        continue;
      }
      if (i < asked) {
        if (isLateForWork && needsPromptAnswer) call.lateAnswers++;
        call.awaitedAt = askedAt;
        call.link = this.linkOf(peer);
      }
      // A call that came behind the question may go on if it is fresh. Otherwise the next question covers it.
      if (!call.isDoubtful || (i < asked && !needsPromptAnswer)) goOn(true);
      else if (call.deadline > this.world.progress.cutoff()) this.confirm(doubt);
      else goOn(false);
    }
  }
}

/** The answer to such a question. */
export function awaited(ids: string, isOpen: (id: number) => boolean): string {
  return ids
    .split(',')
    .map((id) => (isOpen(Number(id)) ? AWAITED : GIVEN_UP))
    .join('');
}
