import type { Clock, Log } from '../../../cluster/environment.js';
import type { Assembly } from '../../../cluster/node/index.js';
import type { Snapshot, SnapshotKey } from '../../../cluster/snapshot/index.js';
import type { ServerContext } from '../../execution/call/index.js';
import { isPlainDefaultUser } from '../../formats/index.js';
import type { Settings } from '../../settings/config/index.js';
import { REDIS_VERSION, VERSION } from '../../version.js';
import { type RdbFormat, RdbWriter } from '../rdb/index.js';
import { KeyWriter } from './key-writer.js';

/** So many bytes go to a disk or a socket together, at least. */
const PIECE_BYTES = 256 * 1024;

export interface BackupHost {
  readonly cluster: Pick<Assembly, 'snapshots' | 'store'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly settings: Settings;
  readonly server: () => ServerContext;
}

/** What goes into a file. `all` includes users. */
export type Contents = 'all' | 'functions' | 'nothing';

/** One snapshot of the cluster as the bytes of an RDB file. It reads no further than it is asked to. */
export class Backup {
  /** Its last piece was handed out. */
  isWhole = false;
  private readonly file: RdbWriter;
  private readonly chunks = this.write();
  private snapshot: Snapshot | undefined;
  private writer: KeyWriter | undefined;
  private cancelled: Error | undefined;
  /**
   * Ends the wait for the snapshot. A node that stops would wait for ever for a member that does not answer.
   */
  private stopWaiting: ((reason: Error) => void) | undefined;

  constructor(
    private readonly host: BackupHost,
    format: RdbFormat,
    readonly contents: Contents = 'all',
    private readonly acceptsMinority = false,
  ) {
    this.file = new RdbWriter(format);
  }

  get keys(): number {
    return this.writer?.keys ?? 0;
  }

  get percent(): number {
    return this.isWhole ? 100 : Math.floor(100 * (this.snapshot?.progress ?? 0));
  }

  /** What its owner should know of a whole file. */
  get notes(): readonly string[] {
    const { fieldExpiries, producers, readableEntries } = this.file.lacking;
    const absent = this.snapshot?.absent ?? [];
    const onlyOurs = 'which ringkv restore brings back in full, but Redis does not. Keys affected';
    const notes: readonly (readonly [count: number, what: string])[] = [
      [
        absent.length,
        `a possible gap: any writes stored only on ${absent.join(', ')} are missing from it, even acknowledged ones. Back up again when all members are up. Members that took no part`,
      ],
      [this.writer?.withSiblings ?? 0, `keys with concurrent versions, ${onlyOurs}`],
      [fieldExpiries, `hashes with field expiries, ${onlyOurs}`],
      [producers, `streams with IDMP producers, ${onlyOurs}`],
      [
        readableEntries,
        'streams with a text whose length crashes Redis before 8.8, so do not load it into such a Redis (see DUMP in docs/commands.md). Keys affected',
      ],
    ];
    return notes.filter(([count]) => count > 0).map(([count, what]) => `${what}: ${count}`);
  }

  /** One call at a time, until `isWhole` or a rejection. */
  async nextPiece(): Promise<Buffer> {
    if (this.cancelled !== undefined) throw this.cancelled;
    const parts: Buffer[] = [];
    for (let bytes = 0; bytes < PIECE_BYTES && !this.isWhole; ) {
      const { done, value } = await this.chunks.next();
      if (this.cancelled !== undefined) throw this.cancelled;
      this.isWhole = done === true;
      if (done) break;
      parts.push(value);
      bytes += value.length;
    }
    return Buffer.concat(parts);
  }

  /** Frees the snapshot. Further pieces are refused. */
  cancel(reason: Error): void {
    this.cancelled ??= reason;
    this.snapshot?.close(reason.message);
    this.stopWaiting?.(reason);
  }

  private async *write(): AsyncGenerator<Buffer> {
    const { file, contents } = this;
    const snapshot = await this.open();
    const { origin, scripts, users, policies, writers } = this.host.server();
    // The default user last: a restore that runs as that user may lose its rights by it.
    const ownUsers = users.sorted().filter(({ line }) => !isPlainDefaultUser(line));
    ownUsers.sort((a, b) => Number(a.name === 'default') - Number(b.name === 'default'));
    file.field('redis-ver', REDIS_VERSION);
    file.field('ctime', String(Math.floor(snapshot.now / 1000)));
    file.ownField({ kind: 'version', version: VERSION });
    if (origin.fact.value.isStandalone) file.ownField({ kind: 'standalone' });
    if (contents !== 'nothing') for (const { code } of scripts.functions.all.values()) file.library(code);
    if (contents === 'all') {
      this.writer = new KeyWriter(file, policies, writers, snapshot.now);
      yield* this.writeKeys(snapshot, this.writer);
      for (const { name, text } of ownUsers) file.ownField({ kind: 'user', name, rules: text.split(' ') });
    }
    snapshot.close();
    yield* file.end();
  }

  private async *writeKeys(snapshot: Snapshot, writer: KeyWriter): AsyncGenerator<Buffer> {
    for (let isLast = false; !isLast; ) {
      const batch = await nextBatch(snapshot);
      isLast = batch.isLast;
      for (const key of batch.keys) {
        const steps = writer.write(key);
        while (steps !== undefined && !steps.next().done) yield* this.giveWay();
        if (this.file.isFull) yield* this.giveWay();
      }
    }
  }

  /** Hands over what is written. Clients have a turn after each chunk, so also within a long string. */
  private async *giveWay(): AsyncGenerator<Buffer> {
    const turn = (): Promise<void> => new Promise((resolve) => this.host.clock.defer(resolve));
    if (!this.file.isFull) return await turn();
    for (const chunk of this.file.take()) {
      yield chunk;
      await turn();
    }
  }

  private open(): Promise<Snapshot> {
    return new Promise((resolve, reject) => {
      this.stopWaiting = reject;
      this.host.cluster.snapshots.open((result) => {
        if (typeof result === 'string') return reject(failure(result));
        this.snapshot = result;
        if (this.cancelled === undefined) resolve(result);
        else this.cancel(this.cancelled);
      }, this.acceptsMinority);
    });
  }
}

function nextBatch(snapshot: Snapshot): Promise<{ keys: readonly SnapshotKey[]; isLast: boolean }> {
  return new Promise((resolve, reject) => {
    snapshot.next((line, keys, isLast) =>
      line === null ? resolve({ keys, isLast }) : reject(failure(line)),
    );
  });
}

function failure(errorLine: string): Error {
  return new Error(errorLine.replace(/^ERR /, ''));
}
