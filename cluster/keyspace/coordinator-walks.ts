import { SLOTS, type VersionType } from '../../storage/values/index.js';
import { NOBODY, ONLY_GROUP } from '../ring/index.js';
import { type Peers, SELF } from '../rpc/index.js';
import { foundText, numbers, parse, parseFound, Query } from './keyspace-questions.js';
import { HASHES, type LocalKeyspace } from './local-keyspace.js';
import type { StaleReplicas } from './stale-replicas.js';

/**
 * Sends SCAN and DBSIZE queries to the coordinator of an unsharded cluster, the only node that is sure to
 * have every acknowledged write. The coordinator answers only if it has caught up with a majority. If it
 * gives no answer, `done` gets undefined, and the caller asks a single replica as in a sharded cluster.
 */
export class CoordinatorWalks {
  constructor(
    private readonly node: Peers,
    private readonly local: LocalKeyspace,
    private readonly isCaughtUp: () => boolean,
    private readonly stale: StaleReplicas,
  ) {}

  /** True if the cluster is unsharded and its live coordinator is another node that no writes bypass. */
  get isElsewhere(): boolean {
    const { coordinator, node } = this;
    if (!node.topology.unsharded || coordinator === SELF || coordinator === NOBODY) return false;
    return this.stale.freshest(node.topology, ONLY_GROUP, coordinator) === coordinator;
  }

  scan(
    question: readonly [db: number, cursor: number, count: number, type?: VersionType],
    done: (found: [next: number, keys: string[]] | undefined) => void,
  ): void {
    const payload = JSON.stringify(question.filter((one) => one !== undefined));
    this.node.query(this.coordinator, Query.CoordinatorScan, payload, (answer) => done(parseFound(answer)));
  }

  size(db: number, done: (keys: number | undefined) => void): void {
    this.node.query(this.coordinator, Query.CoordinatorSize, `[${db}]`, (answer) => done(parse(answer)));
  }

  answerScan(payload: string, reply: (answer: string) => void): void {
    const [db, cursor, count, type] = numbers(payload);
    if (count === undefined || cursor >= SLOTS * HASHES || !this.isCaughtUp()) return reply('');
    const told = (failure: string | null, keys: string[], next: number): void =>
      reply(failure === null ? foundText(next, keys) : '');
    this.local.scan(
      db,
      Math.floor(cursor / HASHES),
      cursor % HASHES,
      SLOTS,
      count,
      told,
      type as VersionType | undefined,
    );
  }

  answerSize(payload: string, slots: readonly number[], reply: (answer: string) => void): void {
    const [db] = numbers(payload);
    if (db === undefined || !this.isCaughtUp()) return reply('');
    this.local.size(db, slots, (keys) => reply(JSON.stringify(keys)));
  }

  private get coordinator(): number {
    return this.node.topology.firstLive[ONLY_GROUP];
  }
}
