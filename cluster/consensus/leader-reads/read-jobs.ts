import { lengthOfParts, type TextParts } from '../../../storage/values/index.js';
import type { NodeContext } from '../../node-part.js';
import { NOBODY, ONLY_GROUP } from '../../ring/index.js';
import type { Peers } from '../../rpc/index.js';
import type { ReadBarrier } from './read-barrier.js';
import { cutPiece, PIECE_BYTES, TAKES_PIECES } from './result-pieces.js';

/** The query that starts a read on the leader, or asks for its result. The number must never change. */
export const LEADER_READ_QUERY = 33;

/**
 * The first character of a question. The read's name, a space and the request follow. `AsFormerLeader` runs
 * the read at once, without a barrier. Unless it leads, 0.24.0 answers that with `NotBegun`. The question for
 * a further piece has an empty request.
 */
export const Asked = { Directly: 'd', ThroughPeer: 'p', AsFormerLeader: 'f' } as const;
/**
 * The first character of an answer. The result follows `Done`. `Piece` is followed by the name of the next
 * piece if there is one, a space and the piece. `Lost` means that the read may have run.
 */
export const Told = { Done: 'D', Piece: 'P', Running: 'R', NotBegun: 'N', Lost: 'L' } as const;

/** A question without a result is answered after this many ms, so that its sender does not time out. */
const HOLD_MS = 250;
/** A read is abandoned if its sender has not asked for this many ms. */
const ABANDON_MS = 10_000;

export interface ReadsWorld extends Pick<NodeContext, 'clock' | 'progress' | 'requests'> {
  readonly node: Peers;
  readonly requestTimeout: () => number;
}

/** A read that may use all of this node's records. */
export interface ReadJob {
  readonly request: string;
  /** True once no node waits for the result. */
  readonly isAbandoned: boolean;
  /** Calls `freed` once this node holds no more than a piece of the result. */
  done(result: TextParts, freed?: () => void): void;
}

interface Job extends ReadJob {
  name: string;
  isAbandoned: boolean;
  /** The answer that the sender would get at present. */
  state: string;
  /** The unsent parts of a long result. */
  rest: string[];
  freed?: (() => void) | undefined;
  askedMs: number;
  /** Answers the question that is being held. */
  reply: ((answer: string) => void) | undefined;
}

/**
 * The leader's side of `LeaderReads`. It runs each read after a barrier that began after the read arrived.
 * Reads that arrive during one barrier share the next.
 */
export class ReadJobs {
  /** The server sets this callback. */
  run: (job: ReadJob) => void = (job) => job.done('');
  private readonly jobs = new Map<string, Job>();
  private readonly waiting = new Set<Job>();
  /** The time at which the barrier in progress is presumed to have lost a message. */
  private checkingUntilMs = 0;

  constructor(
    private readonly world: ReadsWorld,
    readonly barrier: ReadBarrier,
    /** A name without spaces that is unique in the cluster. */
    private readonly process: string,
  ) {}

  newName(): string {
    return `${this.process}.${this.world.requests.next()}${TAKES_PIECES}`;
  }

  answer(question: string, reply: (answer: string) => void): void {
    const name = question.slice(1, question.indexOf(' '));
    const known = this.jobs.get(name);
    const { self } = this.world.node.topology;
    const hasBegun = known !== undefined && !this.waiting.has(known);
    const needsLead = question[0] !== Asked.AsFormerLeader;
    if (!hasBegun && needsLead && this.barrier.leader !== self) return this.passOn(question, reply);
    const request = question.slice(name.length + 2);
    if (known === undefined && request === '') return reply(Told.Lost);
    const job = known ?? this.add(name, request);
    job.reply?.(Told.NotBegun);
    job.reply = reply;
    job.askedMs = this.world.clock.elapsed();
    if (!hasBegun && needsLead) this.check();
    else if (!hasBegun) this.begin(job);
    else if (job.state !== Told.Running) this.deliver(job);
  }

  tick(elapsedMs: number): void {
    const holdMs = Math.min(HOLD_MS, this.world.requestTimeout() / 2);
    for (const job of this.jobs.values()) {
      if (elapsedMs - job.askedMs < holdMs) continue;
      if (job.reply !== undefined) {
        job.askedMs = elapsedMs;
        this.tell(job);
      } else if (elapsedMs - job.askedMs >= ABANDON_MS) this.forget(job);
    }
    this.check();
  }

  /** Sends the question on to the leader, which its sender may be unable to reach. */
  private passOn(question: string, reply: (answer: string) => void): void {
    const { node } = this.world;
    const { leader } = this.barrier;
    if (question[0] !== Asked.Directly || leader === NOBODY) return reply(Told.NotBegun);
    node.query(leader, LEADER_READ_QUERY, Asked.ThroughPeer + question.slice(1), (answer) =>
      reply(answer ?? Told.Lost),
    );
  }

  private add(name: string, request: string): Job {
    const job: Job = {
      name,
      request,
      isAbandoned: false,
      state: Told.NotBegun,
      rest: [],
      askedMs: 0,
      reply: undefined,
      done: (result, freed) => this.finish(job, result, freed),
    };
    this.jobs.set(name, job);
    this.waiting.add(job);
    return job;
  }

  private check(): void {
    if (this.waiting.size === 0) return;
    const elapsedMs = this.world.clock.elapsed();
    if (elapsedMs < this.checkingUntilMs) return;
    const covered = [...this.waiting];
    // The senders of all these reads may have found another leader.
    if (covered.every(({ reply }) => reply === undefined)) return;
    this.checkingUntilMs = elapsedMs + HOLD_MS;
    this.barrier.check((isPassed) => {
      this.checkingUntilMs = 0;
      if (!isPassed) return;
      for (const job of covered) this.begin(job);
      this.check();
    });
  }

  private begin(job: Job): void {
    if (!this.waiting.delete(job)) return;
    job.state = Told.Running;
    this.run(job);
  }

  private finish(job: Job, result: TextParts, freed?: () => void): void {
    if (job.isAbandoned) return freed?.();
    // A node that has stopped being a replica may have dropped rows during the read.
    const isWhole = this.world.node.topology.isReplica[ONLY_GROUP] === 1;
    if (isWhole && lengthOfParts(result) > PIECE_BYTES && job.name.endsWith(TAKES_PIECES)) {
      job.state = Told.Piece;
      job.rest = [result].flat();
      job.freed = freed;
    } else job.state = isWhole ? [Told.Done, result].flat().join('') : Told.Lost;
    if (job.reply !== undefined) this.deliver(job);
    if (job.state !== Told.Piece) freed?.();
  }

  private deliver(job: Job): void {
    if (job.state === Told.Piece) return this.deliverPiece(job);
    this.forget(job);
    this.tell(job);
  }

  private deliverPiece(job: Job): void {
    const piece = cutPiece(job.rest);
    const next = job.rest.length === 0 ? '' : this.newName();
    if (next === '') this.forget(job);
    else {
      this.jobs.delete(job.name);
      this.jobs.set(next, job);
      job.name = next;
    }
    this.tell(job, `${Told.Piece}${next} ${piece}`);
  }

  private tell(job: Job, answer = job.state): void {
    const { reply } = job;
    job.reply = undefined;
    reply?.(answer);
  }

  private forget(job: Job): void {
    job.isAbandoned = true;
    this.jobs.delete(job.name);
    this.waiting.delete(job);
    job.freed?.();
  }
}
