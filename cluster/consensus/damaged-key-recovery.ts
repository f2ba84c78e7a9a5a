import { CORRUPT, type KeyRecord } from '../../storage/records/record.js';
import type { RecordEntry } from '../../storage/records/record-cache.js';
import { type AskOthers, LOST } from '../healing/damaged-records.js';
import { merge } from '../versions/version.js';
import type { Acceptor } from './acceptor.js';
import { NO_BALLOT } from './ballot.js';
import { InheritedProposals } from './inherited-proposals.js';
import type { LeaderWorld } from './leader-world.js';
import type { Question } from './prepare-phase.js';
import type { AskAnswer } from './register-wire.js';
import { otherReplicas } from './round-time.js';

/** What was asked of all other replicas of a key. */
class KeyRecovery implements Question {
  readonly answers = new Map<number, AskAnswer>();
  readonly entries: readonly RecordEntry[];

  constructor(
    readonly entry: RecordEntry,
    readonly peers: readonly number[],
    readonly deadline: number,
    /** null: they have not all told. */
    private readonly done: (answers: readonly AskAnswer[] | null) => void,
  ) {
    this.entries = [entry];
  }

  get slot(): number {
    return this.entry.slot;
  }

  answered(peer: number, _: number, answer: AskAnswer): void {
    if (answer.vote !== 'yes' && answer.vote !== 'damaged') return this.done(null);
    this.answers.set(peer, answer);
    if (this.answers.size === this.peers.length) this.done([...this.answers.values()]);
  }

  fail(): void {
    this.done(null);
  }
}

/**
 * Finds out again what this replica knew of a key before its record was damaged (`damaged-records.ts`): all other replicas are asked for what they
 * hold, whatever has yet to come of it.
 *
 * That is their records, and the proposals of the key that they have accepted: of one that was chosen with this replica's vote the damaged record may
 * have been the only trace here, while the others still wait to hear what came of it. So these are kept here too, as if they had been accepted,
 * before the record is replaced. Nobody is waited for who waits himself: where it takes all replicas to settle a round, they wait for this one.
 */
export class DamagedKeyRecovery {
  private readonly open = new Map<number, KeyRecovery>();

  constructor(
    private readonly world: Pick<
      LeaderWorld,
      'store' | 'topology' | 'elapsedMs' | 'requestTimeout' | 'sendPrepare'
    >,
    private readonly acceptor: Acceptor,
    private readonly takeId: () => number,
  ) {}

  /** What was asked under that number. */
  get(id: number): KeyRecovery | undefined {
    return this.open.get(id);
  }

  readonly ask: AskOthers = (entry, done) => {
    const { topology, elapsedMs, requestTimeout, sendPrepare } = this.world;
    const id = this.takeId();
    const peers = otherReplicas(topology(), entry.slot);
    const recovery = new KeyRecovery(entry, peers, elapsedMs() + requestTimeout(), (answers) => {
      if (!this.open.delete(id)) return;
      if (answers === null) done(undefined);
      else this.keepProposals(entry, answers, (isKept) => done(isKept ? this.together(answers) : undefined));
    });
    this.open.set(id, recovery);
    const isAll = peers.length === topology().sizeOf(entry.slot) - 1;
    if (!isAll || !peers.every((peer) => sendPrepare(peer, id, entry.slot, NO_BALLOT, [entry])))
      recovery.fail();
  };

  /** Others are replicas now, or nobody can ask them any more. */
  failAll(isOver: (recovery: KeyRecovery) => boolean): void {
    for (const recovery of [...this.open.values()]) if (isOver(recovery)) recovery.fail();
  }

  tick(): void {
    const now = this.world.elapsedMs();
    this.failAll(({ deadline }) => deadline <= now);
  }

  private keepProposals(
    { slot }: RecordEntry,
    answers: readonly AskAnswer[],
    done: (isKept: boolean) => void,
  ): void {
    const { acceptor, world } = this;
    const told = new InheritedProposals();
    for (const { proposals } of answers)
      for (const proposal of proposals) if (!acceptor.held.knows(proposal)) told.add(proposal);
    if (!told.any) return done(true);
    const seq = acceptor.adopt(slot, NO_BALLOT, told.inOrder());
    world.store.whenOver(seq, (error) => done(error === null));
  }

  private together(answers: readonly AskAnswer[]): KeyRecord | null | typeof LOST {
    const sound = answers.filter(({ vote }) => vote === 'yes');
    if (sound.length === 0) return LOST;
    let all: KeyRecord | null = null;
    for (const { records } of sound) {
      const record = records[0] ?? null;
      if (record !== null && record !== CORRUPT)
        all = all === null ? record : merge(all, record, this.world.store.writers);
    }
    return all;
  }
}
