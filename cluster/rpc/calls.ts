import type { Clock, Vitals } from '../environment.js';
import { ClusterLevel } from '../ring/index.js';
import type { FrameReader } from './frame-reader.js';
import { awaited, type IncomingCall, IncomingCalls } from './incoming-calls.js';
import { Message } from './messages.js';
import { type CallDone, type PeerCall, PeerCalls } from './peer-calls.js';
import type { Progress } from './progress.js';
import type { RequestNumbers } from './request-numbers.js';
import { DECLINED, type StepId } from './steps.js';
import { TransitAges } from './transit-ages.js';
import type { PeerId, Transport } from './transport.js';
import { UnreadTime } from './unread-time.js';

/** So long `whenServed` waits at most, ms, */
const SERVED_PATIENCE_MS = 2000;
/** and looks so often; so do answers that wait for room. */
const LOOK_MS = 50;

/** The question whether calls with these numbers are still waited for, frozen among those of `keyspace-questions.ts`. */
const AWAITED_QUERY = 9;
/** The same as a claim: see `IncomingCalls`. */
const CLAIM_QUERY = 16;

/** Takes the place of an answer that no message can carry; what it is the answer to was done. */
export const TOO_LONG =
  '-ERR the command was run, but its reply is longer than a message between nodes may be: ask a node that has the keys, or for less\r\n';

/** Nodes of 0.14.0 send this in the place of an answer for which too much is queued. */
export const NO_ROOM =
  '-ERR the command was run, but too much is queued between two nodes for its reply, which is lost\r\n';

/**
 * Answers of up to so many bytes go however much is queued: one large message may fill the queue, and who waits would not learn what was
 * done. Nobody is owed more of them than he has calls under way.
 */
const SHORT_ANSWER = 4096;

interface Call extends PeerCall {
  readonly done: CallDone;
  /** It changes nothing: another may be asked as well. */
  readonly isRead: boolean;
  isClaimed?: boolean;
}

interface Answer {
  readonly peer: PeerId;
  readonly type: number;
  readonly id: number;
  readonly text: string;
}

/** What the room above does for callers; `reply` is called once. */
export interface CallHandlers {
  /** Runs a command. */
  forwarded(call: IncomingCall): void;
  /** Answers a question about the whole keyspace. */
  query(kind: number, payload: string, reply: (answer: string) => void, from: PeerId): void;
}

interface CallsContext {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly requests: RequestNumbers;
  readonly progress: Progress;
  readonly topology: () => { readonly clusterLevel: number };
}

/** Commands and questions from node to node, and their answers. */
export class Calls {
  private readonly open: PeerCalls<Call>;
  private readonly incoming: IncomingCalls;
  private readonly ages = new TransitAges();
  readonly unread: UnreadTime;
  private handlers: CallHandlers | undefined;
  /** Commands and questions of other nodes that were begun here and not answered yet. */
  private serving = 0;
  /** Answers for which too much is queued. */
  private waiting: Answer[] = [];
  private readonly transport: Transport;
  private readonly clock: Clock;
  private readonly progress: Progress;

  constructor(
    { transport, clock, requests, progress, topology }: CallsContext,
    vitals: Pick<Vitals, 'stoppedMs'>,
    /** ms */
    private readonly requestTimeout: () => number,
  ) {
    // A plain write that has timed out is never sent again.
    this.open = new PeerCalls(requests, ({ done, isClaimed }, why) =>
      done(null, isClaimed ? 'timeout' : why),
    );
    this.transport = transport;
    this.clock = clock;
    this.progress = progress;
    this.unread = new UnreadTime(clock, vitals);
    this.incoming = new IncomingCalls({
      clock,
      progress,
      requestTimeout,
      vitals,
      mayClaim: () => topology().clusterLevel >= ClusterLevel.Progress,
      ask: (peer, ids, done, isClaim) => this.query(peer, isClaim ? CLAIM_QUERY : AWAITED_QUERY, ids, done),
      isCongested: (peer) => this.waiting.length > 0 && this.waiting.some((answer) => answer.peer === peer),
    });
  }

  /** Calls without an answer. */
  get underWay(): number {
    return this.open.size;
  }

  serve(handlers: CallHandlers): void {
    this.handlers = handlers;
  }

  /**
   * Sends a command to its coordinator, which may begin it within `budgetMs`: clocks differ, so no moment is named. The time of
   * sending goes along only to be held against that of others.
   */
  readonly forward = (
    peer: PeerId,
    budgetMs: number,
    payload: string,
    done: CallDone,
    isRead: boolean,
    step?: StepId,
  ): void => {
    if (this.transport.isFull(peer)) return done(null, 'crowded');
    const call = this.begin(peer, budgetMs, done, isRead);
    if (call === 0) return;
    const out = this.transport.writer(peer, true)!;
    out.begin();
    out.u8(Message.Forward);
    out.u32(call);
    out.u32(Math.floor(this.clock.elapsed()) >>> 0);
    out.u32(Math.ceil(budgetMs));
    out.latin1(payload);
    if (step !== undefined) {
      out.f64(step.journal);
      out.u32(step.number);
      out.u32(step.after);
      out.u32(step.floor);
      out.u8(step.isRetry ? 1 : 0);
      if (step.isOfSlot) out.u8(step.isLone ? 2 : 1);
    }
    if (!out.end()) this.open.take(peer, call)?.done(null, 'too-long');
  };

  /** Asks a peer about the whole keyspace. */
  query(peer: PeerId, kind: number, payload: string, done: CallDone): void {
    const call = this.begin(peer, this.requestTimeout(), done);
    if (call === 0) return;
    const out = this.transport.writer(peer, true)!;
    out.begin();
    out.u8(Message.Query);
    out.u32(call);
    out.u8(kind);
    out.latin1(payload);
    if (!out.end()) this.open.take(peer, call)?.done(null, 'too-long');
  }

  /** Asks the peer's main thread for any answer. */
  ping(peer: PeerId, done: (isAnswered: boolean) => void): void {
    this.query(peer, AWAITED_QUERY, '', (answer) => done(answer !== null));
  }

  // Each false: the message is garbled.

  onForward(peer: PeerId, body: FrameReader): boolean {
    const id = body.u32();
    const sentMs = body.u32();
    const budget = body.u32();
    const payload = body.latin1();
    const step = body.left > 0 ? readStep(body) : undefined;
    if (!body.finished) return false;
    const now = this.clock.elapsed();
    const age = Math.max(this.ages.age(peer, sentMs, now), this.unread.ofPeer(now));
    this.serving++;
    const call = this.incoming.take(peer, id, payload, age, budget, (answer) => {
      this.serving--;
      if (!call.isAnswered)
        this.reply({ peer, type: Message.ForwardReply, id, text: call.isGivenUp ? DECLINED : answer });
    });
    call.step = step;
    if (!call.isDoubtful) this.handlers?.forwarded(call);
    // A step runs only once wherever else it was tried, so an old answer is good enough.
    else if (step !== undefined) call.askSender((isAwaited) => this.goOn(call, isAwaited));
    else call.confirm((isAwaited) => this.goOn(call, isAwaited));
    return true;
  }

  private goOn(call: IncomingCall, isAwaited: boolean): void {
    if (isAwaited) this.handlers?.forwarded(call);
    // In case it is waited for after all: it was not begun.
    else call.decline();
  }

  onQuery(peer: PeerId, body: FrameReader): boolean {
    const id = body.u32();
    const kind = body.u8();
    const payload = body.latin1();
    if (!body.finished) return false;
    this.serving++;
    const reply = (answer: string): void => {
      this.serving--;
      this.reply({ peer, type: Message.QueryReply, id, text: answer });
    };
    if (kind === AWAITED_QUERY) reply(awaited(payload, (call) => this.open.get(peer, call) !== undefined));
    else if (kind === CLAIM_QUERY) reply(awaited(payload, (call) => this.grant(peer, call)));
    else this.handlers?.query(kind, payload, reply, peer);
    return true;
  }

  /** Returns whether the claimed call is still open. */
  private grant(peer: PeerId, id: number): boolean {
    const call = this.open.get(peer, id);
    if (call !== undefined) call.isClaimed = !call.isRead;
    return call !== undefined;
  }

  onReply(peer: PeerId, body: FrameReader): boolean {
    const id = body.u32();
    const answer = body.latin1();
    if (!body.finished) return false;
    this.answer(peer, id, answer);
    return true;
  }

  /** The peer's answer to a call; a second one belongs to nothing. */
  answer(peer: PeerId, id: number, answer: string): void {
    this.open.take(peer, id)?.done(answer, null);
  }

  /** The connection has ended: over the next one another process of the peer may speak. */
  linkDown(peer: PeerId): void {
    this.ages.forget(peer);
    this.incoming.linkDown(peer);
  }

  /** The peer has answered a question that was asked so long ago. */
  answered(peer: PeerId, tookMs: number): void {
    this.ages.answered(peer, this.clock.elapsed() - tookMs);
  }

  /** Nothing is expected of it any more. */
  peerDown(peer: PeerId): void {
    this.open.peerDown(peer);
  }

  /** Calls back when the commands and questions of others that are under way here are answered, or after a while. */
  whenServed(done: () => void): void {
    const deadline = this.clock.elapsed() + SERVED_PATIENCE_MS;
    const look = (): void => {
      if (this.serving === 0 || this.clock.elapsed() >= deadline) done();
      else this.clock.setTimer(LOOK_MS, look);
    };
    // Some may be on their way.
    this.clock.setTimer(2 * LOOK_MS, look);
  }

  /** The peer is slow from now on: reads are asked of another. A write it may still begin, and undo what is written in its place meanwhile. */
  peerSlow(peer: PeerId): void {
    this.open.giveUp('slow', (call) => call.peer === peer && call.isRead);
  }

  /** The peer runs something for this node's clients. */
  isServedBy(peer: PeerId): boolean {
    return this.open.oldestOf(peer) !== undefined;
  }

  /** To be called some times a second. */
  tick(elapsedMs: number): void {
    this.unread.tick(elapsedMs);
    this.open.expire(this.progress.cutoff(2 * this.requestTimeout()));
  }

  /** The number of a call that can be sent now; 0: it cannot, and `done` has been told why. */
  private begin(peer: PeerId, budgetMs: number, done: CallDone, isRead = false): number {
    if (this.transport.writer(peer, true) === undefined) {
      done(null, 'not-sent');
      return 0;
    }
    // The other side gives up first, so that its word on what happened can still arrive.
    const deadline = this.clock.elapsed() + budgetMs + this.requestTimeout();
    return this.open.add({ peer, deadline, done, isRead });
  }

  private reply(answer: Answer): void {
    const { peer, type, id, text } = answer;
    const isShort = text.length <= SHORT_ANSWER;
    const out = this.transport.writer(peer, isShort);
    if (out === undefined) {
      if (!isShort && this.transport.isUp(peer)) this.wait(answer);
      return;
    }
    out.begin();
    out.u8(type);
    out.u32(id);
    out.latin1(text);
    if (!out.end() && text !== TOO_LONG) this.reply({ ...answer, text: TOO_LONG });
  }

  private wait(answer: Answer): void {
    this.waiting.push(answer);
    if (this.waiting.length > 1) return;
    this.clock.setTimer(LOOK_MS, () => {
      const { waiting } = this;
      this.waiting = [];
      for (const one of waiting) this.reply(one);
    });
  }
}

function readStep(body: FrameReader): StepId {
  const [journal, number, after, floor] = [body.f64(), body.u32(), body.u32(), body.u32()];
  const isRetry = body.u8() === 1;
  const kind = body.left > 0 ? body.u8() : 0;
  return { journal, number, after, floor, isRetry, isOfSlot: kind > 0, isLone: kind === 2 };
}
