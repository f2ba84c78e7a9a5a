// Loads one data set into a system, and measures its searches.
import { setTimeout as pause } from 'node:timers/promises';
import { leaderFirst, stableRing } from '../../compat-tests/harness/cluster-sight.js';
import { RespConnection } from '../../compat-tests/harness/connection.js';
import { parseReply } from '../../compat-tests/harness/replies.js';
import type { RingNode } from '../../compat-tests/harness/servers.js';
import { becomes } from '../../compat-tests/harness/waiting.js';
import { processorMs, repeatFor, residentMB, untilIdle } from '../measure.js';
import type { System } from '../systems.js';
import { blobOf, type DataSet, HITS, QUERIES } from './data.js';

const LOADED_AT_ONCE = 200;
/** The last so many vectors of a set are added one at a time. */
const ADDED_SINGLY = 8000;
/** The last so many queries warm a system up, and keep it busy while a GET waits. */
const SPARE_QUERIES = 500;
/** A slow system gets this many times a row's seconds to answer the judged queries. */
const PATIENCE = 3;
const GET_PAUSE_MS = 3;

export type Search = (blob: string) => string[];

export const KNN: Search = (blob) => [
  ...['FT.SEARCH', 'idx', `*=>[KNN ${HITS} @v $v]`, 'NOCONTENT'],
  ...['PARAMS', '2', 'v', blob, 'DIALECT', '2'],
];
export const VSIM: Search = (blob) => ['VSIM', 'set', 'FP32', blob, 'COUNT', String(HITS)];
export const VSIM_TRUTH: Search = (blob) => [...VSIM(blob), 'TRUTH'];

export interface Searches {
  /** The processor time of one search. */
  readonly ms: number;
  readonly recall: number;
  /** The waits of another client's GET, in ms, with the longest last. */
  readonly waits: readonly number[];
  /** The most memory that a process has had since its start. */
  readonly megabytes: number;
}

export class Trial {
  private port: number;

  constructor(
    private readonly started: System & { readonly nodes?: readonly RingNode[] },
    private readonly data: DataSet,
  ) {
    [this.port] = started.ports;
  }

  /** The system with the processes that it has after restarts. */
  private get system(): System {
    const { nodes, pids } = this.started;
    return { ...this.started, pids: nodes?.map(({ process }) => process.pid) ?? pids };
  }

  /** Waits for the end of background work, and sends further commands to the leader. */
  async settle(): Promise<void> {
    await untilIdle(this.system);
    const { nodes = [] } = this.started;
    if (nodes.length > 1) [{ port: this.port }] = await leaderFirst(nodes);
  }

  /** Creates the index, or replaces it, and waits until it is filled. */
  async index(algorithm: 'FLAT' | 'HNSW'): Promise<void> {
    const field = `v VECTOR ${algorithm} 6 TYPE FLOAT32 DIM ${this.data.dimensions} DISTANCE_METRIC COSINE`;
    const lines = [
      'FT._DROPINDEXIFX idx _FORCEKEEPDOCS',
      `FT.CREATE idx PREFIX 1 doc: SCHEMA ${field}`,
      'FT.SEARCH idx * LIMIT 0 0',
    ];
    for (const line of lines) await this.connected((client) => send(client, [line.split(' ')]));
    await this.settle();
  }

  loadDocuments(): Promise<void> {
    return this.write(0, this.data.count, LOADED_AT_ONCE, (name, blob) => ['HSET', name, 'v', blob]);
  }

  async loadWholeSet(): Promise<void> {
    await this.add(0, this.data.count, LOADED_AT_ONCE);
  }

  /** Adds all but the last vectors, in pipelines. Returns the processor time of one add, in ms. */
  loadSet(): Promise<number> {
    return this.add(0, this.firstAddedSingly, LOADED_AT_ONCE);
  }

  /**
   * Adds the last vectors, one at a time. Returns the processor time of one add, in ms. It leaves out the
   * first half, during which Node.js compiles the way of a lone request.
   */
  async completeSet(): Promise<number> {
    const middle = (this.firstAddedSingly + this.data.count) >> 1;
    await this.add(this.firstAddedSingly, middle, 1);
    return this.add(middle, this.data.count, 1);
  }

  private get firstAddedSingly(): number {
    return Math.max(this.data.count - ADDED_SINGLY, this.data.count >> 1);
  }

  /** The time includes the compactions that the adds cause. */
  private async add(from: number, to: number, atOnce: number): Promise<number> {
    const ms = await processorMs(this.system, async () => {
      await this.write(from, to, atOnce, (name, blob) => ['VADD', 'set', 'FP32', blob, name]);
      await this.settle();
    });
    return ms / (to - from);
  }

  private write(
    from: number,
    to: number,
    atOnce: number,
    command: (name: string, blob: string) => string[],
  ): Promise<void> {
    return this.connected(async (client) => {
      for (let at = from; at < to; at += atOnce) {
        const ids = Array.from({ length: Math.min(atOnce, to - at) }, (_, i) => at + i);
        await send(
          client,
          ids.map((id) => command(`doc:${id}`, blobOf(this.data.vector(id)))),
        );
      }
    });
  }

  /** One client sends one search after the other. */
  measure(search: Search, truth: readonly ReadonlySet<number>[], seconds: number): Promise<Searches> {
    return this.connected(async (client) => {
      const ask = (i: number): Promise<number[]> => this.ask(client, search, i);
      const keepBusy = (): Promise<unknown> =>
        repeatFor(seconds / 2, (run) => ask(QUERIES - 1 - (run % SPARE_QUERIES)));
      await ask(QUERIES - 1);
      const waits = await this.waitsDuring(keepBusy);
      const answers: number[][] = [];
      const start = performance.now();
      const hasTime = (): boolean =>
        performance.now() - start < 1000 * seconds * (answers.length < truth.length ? PATIENCE : 1);
      const ms = await processorMs(this.system, async () => {
        while (hasTime() && answers.length < QUERIES - SPARE_QUERIES) answers.push(await ask(answers.length));
      });
      const judged = answers.slice(0, truth.length);
      const right = judged.flatMap((ids, i) => ids.filter((id) => truth[i].has(id)));
      return {
        ms: ms / answers.length,
        recall: right.length / (HITS * judged.length),
        waits,
        megabytes: Math.max(...this.system.pids.map((pid) => residentMB(pid, 'VmHWM'))),
      };
    });
  }

  /**
   * Kills the leader, or restarts a single node. Returns the ms that the first search takes, once writes
   * work again.
   */
  async firstSearch(search: Search): Promise<number> {
    const nodes = this.started.nodes!;
    const leader = nodes.find(({ port }) => port === this.port)!;
    const others = nodes.filter((node) => node !== leader);
    await leader.process.stop(others.length > 0 ? 'SIGKILL' : 'SIGTERM');
    if (others.length === 0) await leader.start();
    const [asked = leader] = others;
    await becomes(asked, ['SET', 'other', 'value'], /^\+OK/);
    this.port = asked.port;
    const start = performance.now();
    await this.connected((client) => this.ask(client, search, QUERIES - 1));
    const ms = performance.now() - start;
    if (others.length > 0) await leader.start().then(() => stableRing(nodes));
    await this.settle();
    return ms;
  }

  private async ask(client: RespConnection, search: Search, query: number): Promise<number[]> {
    const [reply] = await send(client, [search(blobOf(this.data.query(query)))]);
    const names = (parseReply(reply) as unknown[]).filter((one) => typeof one === 'string');
    if (new Set(names).size !== HITS) throw new Error(`a search gave ${reply.slice(0, 200)}`);
    return names.map((name) => Number(name.slice('doc:'.length)));
  }

  private waitsDuring(work: () => Promise<unknown>): Promise<number[]> {
    return this.connected(async (client) => {
      const waits: number[] = [];
      let isOver = false;
      const read = async (): Promise<void> => {
        for (; !isOver; await pause(GET_PAUSE_MS)) {
          const start = performance.now();
          await send(client, [['GET', 'other']]);
          waits.push(performance.now() - start);
        }
      };
      await send(client, [['GET', 'other']]);
      await Promise.all([read(), work().finally(() => (isOver = true))]);
      return waits.sort((a, b) => a - b);
    });
  }

  private async connected<Result>(use: (client: RespConnection) => Promise<Result>): Promise<Result> {
    const client = await RespConnection.open(this.port);
    return use(client).finally(() => client.close());
  }
}

async function send(client: RespConnection, commands: readonly string[][]): Promise<string[]> {
  const replies = await client.pipeline(commands);
  const error = replies.find((reply) => reply.startsWith('-'));
  if (error !== undefined) throw new Error(`${commands[0][0]} failed: ${error}`);
  return replies;
}
