import { once } from 'node:events';
import { Redis, ReplyError } from 'ioredis';
import { shownKey } from '../../formats/index.js';
import { endpointOf, tlsOptions } from './call.js';
import { commandBytes } from './command-bytes.js';
import { libraryCommands, readPlainly, userCommands, whatIsMissing } from './export-source.js';
import type { NodeAddress } from './node-link.js';
import { isPassing, patiently } from './patience.js';
import { plainCommands, restoreCommand, restoreCommands } from './restore-commands.js';

const KEYS_AT_ONCE = 200;
/** The default of `databases`. The target of an export is not known, and may have no more. */
const USUAL_DATABASES = 16;
/** Of values under way, if they are as long as those before. */
const BYTES_AT_ONCE = 16 << 20;
/** What PTTL and PEXPIRETIME say of keys that do not expire, and of those that are not there. */
const FOR_EVER = -1;
const GONE = -2;

type Reply = [error: Error | null, result: unknown];

/** Who is told of what does not simply come along. Keys are as `shownKey` has them. */
export interface ExportNotes {
  /** It is left out: the server has an error for it, or nobody could bring it back. */
  leftOut(key: string, why: string): void;
  /** It is written, for a Redis: RingKV cannot read its dump. */
  foreign(key: string, type: string): void;
  /** The export lacks something else than single keys. */
  lacks(what: string): void;
}

/** How much was written. */
export interface Exported {
  readonly keys: number;
  readonly libraries: number;
  readonly users: number;
}

/**
 * `ringkv export`: writes function libraries, the keys of all databases and users to `out`, as the commands
 * that bring them back (in RESP), for `redis-cli --pipe`. It is what a client sees while it walks: keys that
 * are written meanwhile are in it as they were before or as they are after. Reads any server that speaks the
 * protocol. Rejects when it cannot go on.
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
    // What is missing in the middle must not look like a whole copy.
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
    for (let db = 0; await selects(redis, db); db++) await exporter.database(db);
    // Last, because they may take rights from the importing user.
    const users = await userCommands(redis, withUsers, notes.lacks);
    for (const command of users) out.write(command);
    return { keys: exporter.keys, libraries: libraries.length, users: users.length };
  } catch (error) {
    // A node with a Sentinel port closes the connection behind NOQUORUM.
    throw (redis.status === 'end' ? refusal : undefined) ?? lost ?? error;
  } finally {
    redis.disconnect();
  }
}

/**
 * PTTL is for Redis before 7.0 alone: an expiry that is worked out from it is late by the reply's way, and
 * goes by this machine's clock.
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

/** False: there are no more databases. */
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
  /** Whoever reads the commands may have fewer databases: only those with keys are named. */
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
    // Where SELECT fails, what follows would overwrite keys of the database before.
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

  /** The commands for a key whose dump RingKV cannot read; undefined: it is gone by now. */
  private async unreadable(key: Buffer, dump: Buffer, expireAt: number): Promise<Buffer | undefined> {
    const found = await patiently(() => readPlainly(this.redis, key));
    if (found === undefined) return undefined;
    if (!('foreign' in found)) return plainCommands(key, found, expireAt);
    this.notes.foreign(shownKey(key), found.foreign);
    return restoreCommand(key, dump, expireAt);
  }

  /** Expiry and DUMP of each. Rejects with an error that is not of a key. */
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

  /** Outside a pipeline a RingKV sends the dump in parts, whatever its size. */
  private dumpAlone(key: Buffer): Promise<Reply> {
    return this.redis.dumpBuffer(key).then(
      (dump) => [null, dump],
      (error: Error) => [error, null],
    );
  }
}
