import { once } from 'node:events';
import { Redis, ReplyError } from 'ioredis';
import { shownKey } from '../../protocol/formats/index.js';
import { endpointOf, tlsOptions } from './call.js';
import { commandBytes } from './command-bytes.js';
import {
  libraryCommands,
  readPlainly,
  searchCommands,
  userCommands,
  whatIsMissing,
} from './export-source.js';
import type { NodeAddress } from './node-link.js';
import { isPassing, patiently } from './patience.js';
import { plainCommands, restoreCommand, restoreCommands } from './restore-commands.js';

const KEYS_AT_ONCE = 200;
/**
 * Only databases below this number are exported. It is the default of `databases`, and the server that
 * imports the export may have no more.
 */
const USUAL_DATABASES = 16;
/**
 * The target size of one batch of dumps, in bytes. It is estimated from the average size of the keys exported
 * so far.
 */
const BYTES_AT_ONCE = 16 << 20;
/** PTTL and PEXPIRETIME return -1 for a key without expiry, and -2 for a missing key. */
const FOR_EVER = -1;
const GONE = -2;

type Reply = [error: Error | null, result: unknown];

/** Callbacks that report problems of an export. Keys are formatted for display by `shownKey`. */
export interface ExportNotes {
  /** Reports a key that is not exported, because reading it failed or its database number is too high. */
  leftOut(key: string, why: string): void;
  /** Reports a key that is exported but that only Redis can load, because RingKV cannot read its dump. */
  foreign(key: string, type: string): void;
  /** Reports a gap other than a single key, such as unreadable users or function libraries. */
  lacks(what: string): void;
  /** Reports a gap that loses no data, and does not fail the export. */
  warn(what: string): void;
}

/** The numbers of items that an export has written. */
export interface Exported {
  readonly keys: number;
  readonly libraries: number;
  readonly users: number;
}

/**
 * Runs `ringkv export`: writes function libraries, search indexes, keys and users to `out` as RESP commands
 * for `redis-cli --pipe`. The export is not a snapshot: a key that changes meanwhile may have its old or its
 * new value. The source may be any server that speaks the Redis protocol. Rejects if the export cannot
 * continue.
 */
export async function exportKeys(
  address: NodeAddress,
  withUsers: boolean | undefined,
  out: NodeJS.WritableStream,
  notes: ExportNotes,
): Promise<Exported> {
  const { tls, user, password } = address;
  const redis = new Redis({
    ...endpointOf(address),
    lazyConnect: true,
    // Never reconnect: an export with a gap must not look complete.
    retryStrategy: () => null,
    ...(password === '' ? {} : { password }),
    ...(user === undefined ? {} : { username: user }),
    ...(tls === undefined ? {} : { tls: tlsOptions(tls, true) }),
  });
  let lost: Error | undefined;
  let refusal: Error | undefined;
  redis.on('error', (error) => {
    lost = error;
  });
  try {
    await redis.connect();
    const expiry = await expiryCommand(redis, (error) => {
      refusal = error;
    });
    const exporter = new Exporter(redis, out, notes, expiry);
    for (const what of await whatIsMissing(redis)) notes.lacks(what);
    const libraries = await libraryCommands(redis, notes.lacks);
    for (const command of libraries) out.write(command);
    for (const command of await searchCommands(redis, notes.lacks, notes.warn)) out.write(command);
    for (let db = 0; await selects(redis, db); db++) await exporter.database(db);
    // Users come last, because they may take rights away from the user who runs the import.
    const users = await userCommands(redis, withUsers, notes.lacks);
    for (const command of users) out.write(command);
    return { keys: exporter.keys, libraries: libraries.length, users: users.length };
  } catch (error) {
    // A node with a Sentinel port closes the connection after NOQUORUM. Report that error, not the lost
    // connection.
    throw (redis.status === 'end' ? refusal : undefined) ?? lost ?? error;
  } finally {
    redis.disconnect();
  }
}

/**
 * Chooses the command for reading expiry times. PTTL is used only if PEXPIRETIME is unknown (Redis before
 * 7.0) or forbidden, because a time computed from PTTL is late by the reply's latency and depends on the
 * local clock.
 */
function expiryCommand(redis: Redis, refused: (error: Error) => void): Promise<'pexpiretime' | 'pttl'> {
  return redis.pexpiretime('').then(
    () => 'pexpiretime',
    (error: Error) => {
      if (error.message.startsWith('NOQUORUM')) refused(error);
      return /^(ERR unknown command|NOPERM)/.test(error.message) ? 'pttl' : 'pexpiretime';
    },
  );
}

/** Selects a database. Resolves with false if the server has no database with this number. */
function selects(redis: Redis, db: number): Promise<boolean> {
  return redis.select(db).then(
    () => true,
    (error: Error) => {
      if (db > 0 && /^ERR /.test(error.message)) return false;
      throw error;
    },
  );
}

class Exporter {
  keys = 0;
  private bytes = 0;
  /**
   * The database that the output has selected. SELECT is written only for databases with keys, because the
   * importing server may have fewer databases.
   */
  private selected = 0;

  constructor(
    private readonly redis: Redis,
    private readonly out: NodeJS.WritableStream,
    private readonly notes: ExportNotes,
    private readonly expiry: 'pexpiretime' | 'pttl',
  ) {}

  async database(db: number): Promise<void> {
    let cursor = '0';
    do {
      const [next, keys] = await patiently(() => this.redis.scanBuffer(cursor, 'COUNT', KEYS_AT_ONCE));
      cursor = next.toString();
      while (keys.length > 0) await this.take(db, keys.splice(0, this.atOnce()));
    } while (cursor !== '0');
  }

  private atOnce(): number {
    if (this.keys === 0) return 1;
    return Math.min(KEYS_AT_ONCE, Math.max(1, Math.floor((BYTES_AT_ONCE * this.keys) / this.bytes)));
  }

  private async take(db: number, keys: readonly Buffer[]): Promise<void> {
    if (db < USUAL_DATABASES) return this.write(db, keys);
    // If SELECT failed during the import, these keys would overwrite keys of the previously selected
    // database.
    const why = `it is in database ${db}, and an export holds only databases 0 to ${USUAL_DATABASES - 1}: use ringkv backup instead`;
    for (const key of keys) this.notes.leftOut(shownKey(key), why);
  }

  private async write(db: number, keys: readonly Buffer[]): Promise<void> {
    const replies = await patiently(() => this.read(keys));
    const from = this.expiry === 'pttl' ? Date.now() : 0;
    const commands: Buffer[] = [];
    for (const [i, key] of keys.entries()) {
      const [[ttlError, ttl], [error, payload]] = [replies[2 * i], replies[2 * i + 1]];
      const failed = ttlError ?? error;
      if (failed) this.notes.leftOut(shownKey(key), failed.message);
      if (failed || payload === null || ttl === GONE) continue;
      const [dump, expireAt] = [payload as Buffer, ttl === FOR_EVER ? 0 : from + (ttl as number)];
      const own = restoreCommands(key, dump, expireAt) ?? (await this.unreadable(key, dump, expireAt));
      if (own !== undefined) commands.push(own);
    }
    if (commands.length === 0) return;
    if (db !== this.selected) this.out.write(commandBytes(['SELECT', String(db)]));
    this.selected = db;
    this.keys += commands.length;
    this.bytes += commands.reduce((sum, { length }) => sum + length, 0);
    if (!this.out.write(Buffer.concat(commands))) await once(this.out, 'drain');
  }

  /**
   * Returns the commands for a key whose dump RingKV cannot read, or undefined if the key no longer exists.
   */
  private async unreadable(key: Buffer, dump: Buffer, expireAt: number): Promise<Buffer | undefined> {
    const found = await patiently(() => readPlainly(this.redis, key));
    if (found === undefined) return undefined;
    if (!('foreign' in found)) return plainCommands(key, found, expireAt);
    this.notes.foreign(shownKey(key), found.foreign);
    return restoreCommand(key, dump, expireAt);
  }

  /**
   * Returns two replies per key: its expiry and its dump. Rejects on errors that are not specific to one key.
   */
  private async read(keys: readonly Buffer[]): Promise<Reply[]> {
    const pipeline = this.redis.pipeline();
    for (const key of keys) pipeline[this.expiry](key).dumpBuffer(key);
    const replies = (await pipeline.exec()) ?? [];
    for (const [i, [refusal]] of replies.entries()) {
      if (refusal?.message.includes('max-command-memory')) replies[i] = await this.dumpAlone(keys[i >> 1]);
      const [error] = replies[i];
      if (error === null) continue;
      if (/^MOVED /.test(error.message))
        throw new Error(
          'the export stopped because the node redirects clients with MOVED: run CONFIG SET cluster-redirects auto on it, export again, and then set it back',
        );
      if (isPassing(error) || !(error instanceof ReplyError)) throw error;
    }
    return replies;
  }

  /**
   * Dumps one key outside a pipeline. RingKV then sends the dump in parts, so `max-command-memory` does not
   * limit it.
   */
  private dumpAlone(key: Buffer): Promise<Reply> {
    return this.redis.dumpBuffer(key).then(
      (dump) => [null, dump],
      (error: Error) => [error, null],
    );
  }
}
