import { LAST_CURSOR } from '../../storage/records/index.js';
import { SLOTS, type VersionType } from '../../storage/values/index.js';
import { NOBODY, ONLY_SHARD } from '../ring/index.js';
import { type Peers, SELF } from '../rpc/index.js';
import { foundText, numbers, parse, parseFound, Query } from './keyspace-questions.js';
import type { ScanRequest } from './listed-scan.js';
import type { LocalKeyspace } from './local-keyspace.js';
import type { Scanned } from './slot-runs.js';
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
    return this.stale.freshest(node.topology, ONLY_SHARD, coordinator) === coordinator;
  }

  scan(
    { db, from, count, type, texts = [] }: Omit<ScanRequest, 'end'>,
    done: (found: [next: number, keys: string[]] | undefined) => void,
  ): void {
    const question = JSON.stringify([db, from, count, type].filter((one) => one !== undefined));
    const payload = texts.length > 0 ? `${question}\n${JSON.stringify(texts)}` : question;
    this.node.query(this.coordinator, Query.CoordinatorScan, payload, (answer) => done(parseFound(answer)));
  }

  size(db: number, done: (keys: number | undefined) => void): void {
    this.node.query(this.coordinator, Query.CoordinatorSize, `[${db}]`, (answer) => done(parse(answer)));
  }

  answerScan(payload: string, reply: (answer: string) => void): void {
    const [question, rest = '[]'] = payload.split('\n');
    const [db, from, count, type] = numbers(question);
    const texts = parse<unknown>(rest);
    if (!Array.isArray(texts) || !texts.every((text) => typeof text === 'string')) return reply('');
    if (count === undefined || from >= LAST_CURSOR || !this.isCaughtUp()) return reply('');
    const told: Scanned = (failure, next, keys) => reply(failure === null ? foundText(next, keys) : '');
    this.local.scan({ db, from, end: SLOTS, count, type: type as VersionType | undefined, texts }, told);
  }

  answerSize(payload: string, slots: readonly number[], reply: (answer: string) => void): void {
    const [db] = numbers(payload);
    if (db === undefined || !this.isCaughtUp()) return reply('');
    this.local.size(db, slots, (keys) => reply(JSON.stringify(keys)));
  }

  private get coordinator(): number {
    return this.node.topology.firstLive[ONLY_SHARD];
  }
}
