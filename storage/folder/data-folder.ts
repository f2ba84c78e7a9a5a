import { constants } from 'node:fs';
import { access, mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { hasCommitLog } from '../engine/commit-log-files.js';
import { isOpenElsewhere } from '../engine/database-lock.js';
import { syncFolder } from '../engine/sync-folder.js';
import { type FolderStart, folderStarts } from './folder-starts.js';

/** Layouts of data folders (CONTRIBUTING.md). A folder has the lowest that fits what it holds: a clean stop leaves no commit log. */
const FORMAT_WITHOUT_LOG = 1;
const FORMAT_WITH_LOG = 2;
const FORMAT_WITH_STAMPS = 3;
const FORMAT_WITH_PAGES = 4;
const FORMAT_WITH_CHUNKS = 5;
const NEWEST_FORMAT = FORMAT_WITH_CHUNKS;
const FORMATS = Array.from({ length: NEWEST_FORMAT }, (_, i) => i + 1);
const IDENTITY_FILE = 'ringkv.json';
const LOCK_FILE = 'ringkv.lock';
const DATABASE = 'db';
const BROKEN = /^db\.broken-(\d+)$/;
/** A run that ends sooner, once the database is open, was a short one, ms. */
const SHORT_MS = 15_000;
/** What an empty folder may hold: a new ext4 volume has `lost+found`. */
const OF_NOBODY: ReadonlySet<string> = new Set([LOCK_FILE, `${IDENTITY_FILE}.new`, 'lost+found']);
/** The largest incarnation a writer id can carry. */
const MAX_INCARNATION = 0xffff;

interface Identity extends FolderStart {
  readonly format: number;
  readonly nodeId: string;
  /** Those this folder had before its database was rebuilt. */
  readonly formerIds?: readonly string[];
  readonly createdAt: string;
  /** There has been a database: one that is gone must not be taken for a new one. */
  readonly hadDatabase?: boolean;
  /** What was found wrong with the database. */
  readonly damage?: string;
  /** This run was no short one. Not its beginning tells that: who starts it again may wait for minutes, and ever longer. */
  readonly lasted?: boolean;
  readonly quickEnds?: number;
  readonly load?: LoadState | undefined;
  /** While a load is `begun` it equals `life`. Builds up to 0.11 raise only that, and those before 0.11 serve clients in spite of the load. */
  readonly lifeOfLoad?: number | undefined;
  readonly knownDump?: string | undefined;
}

/**
 * - `due`: a new folder was given files of a Redis.
 * - `begun`: some of their keys may be in the database, and nothing else is.
 * - `mixed`: an older build has run since then, so the database may also hold the writes of clients.
 */
type LoadState = 'due' | 'begun' | 'mixed';

export interface DataFolder {
  /** 128 random bits as 32 hex digits: this disk's identity. */
  readonly nodeId: string;
  /** When it was an empty folder, or was rebuilt, Unix ms. */
  readonly createdMs: number;
  /** Goes up at each start after an unclean stop. */
  readonly incarnation: number;
  /** Goes up at each start. */
  readonly startNumber: number;
  /** The run before this one ended with everything synced. */
  readonly isAfterCleanStop: boolean;
  /** Where the engine keeps its files. */
  readonly databasePath: string;
  /** The next start has a higher number, and a higher incarnation, than these, which others remember. Before `markClean`. */
  outlive(by: { readonly life: number; readonly incarnation: number }): void;
  /** What an earlier run found wrong with the database; undefined: nothing. */
  readonly damage: string | undefined;
  /** So many runs before this one, in a row, ended uncleanly and soon, and nobody has looked at the database since. */
  readonly quickEnds: number;
  /** The database was looked at, and is not known to be what ended them. */
  forgetQuickEnds(): Promise<void>;
  /** Rejects when there has been a database and now there is none: an empty one in its place would know nothing of its own past. */
  checkDatabase(): Promise<void>;
  /** The database is open. */
  databaseOpened(): Promise<void>;
  /** The database is damaged, and will be at the next start. */
  markDamaged(what: string): Promise<void>;
  /**
   * Moves the database aside and makes the folder one of a new node, with a new identity: the old one may have issued versions that
   * the empty disk knows nothing of. Returns it, to be used in place of this.
   */
  rebuild(): Promise<{ readonly folder: DataFolder; readonly movedTo: string }>;
  /**
   * The node has all that is its own: of databases that were moved aside only the last is kept, for who wants to know what was wrong with it. Returns
   * how many were deleted.
   */
  dropOldBroken(): Promise<number>;
  /** undefined: there was nothing to load, or that is over for good. */
  readonly load: LoadState | undefined;
  markLoad(state: LoadState | undefined): Promise<void>;
  /** Tells the RDB file that this node has last saved, or found at its first start, from one that was put in its place. */
  readonly knownDump: string | undefined;
  markDump(stamp: string | undefined): Promise<void>;
  /** Its records may have stamps, from here on for ever: versions of RingKV that cannot read these do not open it. */
  markStamped(): Promise<void>;
  /** Before large collections are first written as pages, or long strings and moved bodies: older programs take those for damaged. */
  markPaged(hasChunks?: boolean): Promise<void>;
  /** Everything is synced: the next start need not take a new incarnation. */
  markClean(): Promise<void>;
  close(): Promise<void>;
}

export interface DataFolderOptions {
  /** 32 hex digits, for a new folder; another one must have this identity, or have had it before it was rebuilt. */
  readonly nodeId?: string | undefined;
  /** A new 128-bit identity, 32 hex digits. */
  readonly randomId: () => string;
  /** Whether a folder that no node has used may hold a file of this name. */
  readonly mayHold?: (name: string) => boolean;
  /** Asked of a folder that no node has used: whether it holds files of a Redis, and may then hold anything else; whether any are to be loaded. */
  readonly redisFiles?: () => { readonly areHere: boolean; readonly areDue: boolean };
}

/**
 * Opens the folder a node lives in, or makes a new one, and takes it for this process alone. Rejects with a message that
 * names the folder and the way out.
 *
 * After an unclean stop the node gets a new incarnation, synced before anything is written under it: it may have forgotten
 * un-synced writes of its own, and must not claim to have seen them (riak_kv#679). An empty folder is a new node.
 */
export async function openDataFolder(dir: string, options: DataFolderOptions): Promise<DataFolder> {
  // There Node.js neither syncs a folder nor cuts a file that is open for appending.
  if (process.platform === 'win32')
    throw new Error('a node does not run on Windows: use Linux, in WSL 2 or a container');
  await makeFolder(dir);
  const unlock = await lock(dir);
  try {
    return await openLocked(dir, options, unlock);
  } catch (error) {
    await unlock();
    throw error;
  }
}

async function openLocked(
  dir: string,
  options: DataFolderOptions,
  unlock: () => Promise<void>,
): Promise<DataFolder> {
  const found = await readIdentity(dir);
  if (found !== undefined && options.nodeId !== undefined && !isOf(found, options.nodeId)) {
    throw new Error(
      `the data folder ${dir} belongs to node ${found.nodeId}, not to ${options.nodeId}: give another --dir or leave out --node-id`,
    );
  }
  const identity: Identity = found
    ? {
        ...found,
        format: Math.max(found.format, FORMAT_WITH_LOG),
        ...nextStart(dir, found),
        ...quickEndsOf(found),
        load: found.load === 'begun' && found.lifeOfLoad !== found.life ? 'mixed' : found.load,
      }
    : await firstIdentity(dir, options);
  await writeIdentity(dir, identity);
  return folderOf(dir, identity, options, unlock, found?.cleanShutdown === true);
}

/** The setting stays as it was when the folder is rebuilt. */
function isOf({ nodeId, formerIds = [] }: Identity, id: string): boolean {
  return nodeId === id || formerIds.includes(id);
}

async function firstIdentity(dir: string, options: DataFolderOptions): Promise<Identity> {
  const others = (await readdir(dir)).filter((name) => !OF_NOBODY.has(name));
  if (others.includes(DATABASE))
    throw new Error(
      `the data folder ${dir} holds a database but its ${IDENTITY_FILE} is missing: restore that file, or use an empty folder`,
    );
  const files = options.redisFiles?.();
  const foreign = others.find((name) => !options.mayHold?.(name));
  if (foreign !== undefined && !files?.areHere)
    throw new Error(
      `the folder ${dir} is not empty and not a RingKV data folder (it holds ${foreign}): give an empty one`,
    );
  return { ...newIdentity(options.nodeId ?? options.randomId()), load: files?.areDue ? 'due' : undefined };
}

function newIdentity(nodeId: string): Identity {
  const createdAt = new Date().toISOString();
  return { format: FORMAT_WITH_LOG, nodeId, createdAt, incarnation: 0, life: 0, cleanShutdown: false };
}

function quickEndsOf({ cleanShutdown, lasted = false, quickEnds = 0 }: Identity): Partial<Identity> {
  return { lasted: false, quickEnds: cleanShutdown || lasted ? 0 : quickEnds + 1 };
}

function folderOf(
  dir: string,
  identity: Identity,
  options: DataFolderOptions,
  unlock: () => Promise<void>,
  isAfterCleanStop: boolean,
): DataFolder {
  const { nodeId, incarnation, life, damage, quickEnds = 0 } = identity;
  const databasePath = join(dir, DATABASE);
  let writing = Promise.resolve();
  let lasting: NodeJS.Timeout | undefined;
  const change = (changes: Partial<Identity>): Promise<void> => {
    identity = { ...identity, ...changes };
    const next = identity;
    writing = writing.catch(() => {}).then(() => writeIdentity(dir, next));
    return writing;
  };
  return {
    nodeId,
    createdMs: Date.parse(identity.createdAt),
    incarnation,
    startNumber: life,
    isAfterCleanStop,
    damage,
    quickEnds,
    databasePath,
    checkDatabase: async () => {
      if (identity.hadDatabase !== true || (await exists(join(databasePath, 'CURRENT')))) return;
      throw new Error(`the database in ${databasePath} is gone: its file CURRENT is missing`);
    },
    get load() {
      return identity.load;
    },
    markLoad: (load) => change({ load }),
    knownDump: identity.knownDump,
    markDump: (knownDump) => change({ knownDump }),
    forgetQuickEnds: () => change({ quickEnds: 0 }),
    databaseOpened: () => {
      lasting ??= setTimeout(() => change({ lasted: true }).catch(() => {}), SHORT_MS).unref();
      return identity.hadDatabase === true ? writing : change({ hadDatabase: true });
    },
    markDamaged: (what) => (identity.damage === undefined ? change({ damage: what }) : writing),
    rebuild: async () => {
      // It would write the old identity.
      clearTimeout(lasting);
      const movedTo = await moveAside(databasePath);
      const formerIds = [...(identity.formerIds ?? []), nodeId];
      const fresh = { ...newIdentity(options.randomId()), formerIds };
      await writeIdentity(dir, fresh);
      return { folder: folderOf(dir, fresh, options, unlock, false), movedTo };
    },
    dropOldBroken: async () => {
      const old = (await brokenOnes(dir)).slice(0, -1);
      for (const n of old) await rm(brokenPath(databasePath, n), { recursive: true, force: true });
      return old.length;
    },
    outlive: (by) => {
      identity = { ...identity, ...folderStarts.outlive(identity, by) };
    },
    markStamped: () =>
      identity.format < FORMAT_WITH_STAMPS ? change({ format: FORMAT_WITH_STAMPS }) : Promise.resolve(),
    markPaged: (hasChunks) =>
      change({ format: Math.max(identity.format, hasChunks ? FORMAT_WITH_CHUNKS : FORMAT_WITH_PAGES) }),
    markClean: () => change({ cleanShutdown: true, format: formatAfterStop(identity, databasePath) }),
    close: async () => {
      clearTimeout(lasting);
      await writing.catch(() => {});
      await unlock();
    },
  };
}

function formatAfterStop({ format }: Identity, databasePath: string): number {
  if (format > FORMAT_WITH_LOG) return format;
  return hasCommitLog(databasePath) ? FORMAT_WITH_LOG : FORMAT_WITHOUT_LOG;
}

/** To `db.broken-1`, or behind the last there is. */
async function moveAside(databasePath: string): Promise<string> {
  const last = (await brokenOnes(dirname(databasePath))).at(-1) ?? 0;
  const movedTo = brokenPath(databasePath, last + 1);
  if (await exists(databasePath)) await rename(databasePath, movedTo);
  return movedTo;
}

function brokenPath(databasePath: string, n: number): string {
  return `${databasePath}.broken-${n}`;
}

/** Numbers of the databases that were moved aside, the oldest first. */
async function brokenOnes(dir: string): Promise<number[]> {
  const found = (await readdir(dir)).map((name) => Number(BROKEN.exec(name)?.[1]));
  return found.filter((n) => n > 0).sort((a, b) => a - b);
}

async function exists(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (error) {
    // What may not be looked at is there all the same.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}

function nextStart(dir: string, found: Identity): FolderStart {
  const next = folderStarts.begin(found);
  if (next.incarnation <= MAX_INCARNATION) return next;
  throw new Error(
    `the node of ${dir} has stopped uncleanly ${MAX_INCARNATION} times and has no incarnation left: let it rejoin with an empty folder`,
  );
}

async function makeFolder(dir: string): Promise<void> {
  try {
    const firstMade = await mkdir(resolve(dir), { recursive: true, mode: 0o700 });
    for (let made = resolve(dir); firstMade !== undefined && made.startsWith(firstMade); made = dirname(made))
      await syncFolder(dirname(made));
    if (!(await stat(dir)).isDirectory()) throw new Error('it is not a directory');
    await access(dir, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (error) {
    throw new Error(`the data folder ${dir} cannot be used: ${reason(error)}`);
  }
}

/** Whether a node needs this name in its folder for itself. Some file systems ignore case. */
export function isOwnName(name: string): boolean {
  const lower = name.toLowerCase();
  return lower === DATABASE || lower === IDENTITY_FILE || OF_NOBODY.has(lower) || BROKEN.test(lower);
}

/** Whether every user of the machine may look into the folder and its database. */
export async function isOpenToAll(dir: string): Promise<boolean> {
  const modes = await Promise.all([dir, join(dir, DATABASE)].map(async (path) => (await stat(path)).mode));
  return modes.every((mode) => (mode & constants.S_IXOTH) !== 0);
}

/** Whether the node of this folder, which does not run, has stopped with everything synced. */
export async function isStoppedCleanly(dir: string): Promise<boolean> {
  return (await readIdentity(dir))?.cleanShutdown === true;
}

async function readIdentity(dir: string): Promise<Identity | undefined> {
  const path = join(dir, IDENTITY_FILE);
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') {
      throw new Error(`the data folder ${dir} cannot be read: ${reason(error)}`);
    }
    return undefined;
  }
  return parseIdentity(dir, path, text);
}

function parseIdentity(dir: string, path: string, text: string): Identity {
  let value: Partial<Identity>;
  try {
    value = (JSON.parse(text) ?? {}) as Partial<Identity>;
  } catch {
    throw new Error(`${path} is damaged: restore it, or use an empty folder`);
  }
  if (typeof value.format === 'number' && value.format > NEWEST_FORMAT) {
    throw new Error(
      `the data folder ${dir} has format ${value.format}, this program reads up to ${NEWEST_FORMAT}: use the newer version`,
    );
  }
  const whole =
    FORMATS.includes(value.format ?? 0) &&
    typeof value.nodeId === 'string' &&
    /^[0-9a-f]{32}$/.test(value.nodeId) &&
    isIncarnation(value.incarnation) &&
    Number.isSafeInteger(value.life);
  if (!whole) throw new Error(`${path} is damaged: restore it, or use an empty folder`);
  return value as Identity;
}

function isIncarnation(value: unknown): boolean {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= MAX_INCARNATION;
}

/** Replaces the file as a whole and syncs it, its name and its bytes. */
async function writeIdentity(dir: string, identity: Identity): Promise<void> {
  const path = join(dir, IDENTITY_FILE);
  try {
    const lifeOfLoad = identity.load === 'begun' ? identity.life : undefined;
    const text = `${JSON.stringify({ ...identity, lifeOfLoad }, null, 2)}\n`;
    await writeFile(`${path}.new`, text, { mode: 0o600, flush: true });
    await rename(`${path}.new`, path);
    await syncFolder(dir);
  } catch (error) {
    throw new Error(`${path} cannot be written: ${reason(error)}`);
  }
}

/** Takes the folder for this process; a lock whose process is gone is taken over. */
async function lock(dir: string): Promise<() => Promise<void>> {
  const path = join(dir, LOCK_FILE);
  for (let attempt = 0; ; attempt++) {
    try {
      await writeFile(path, `${process.pid} ${(await birthOf(process.pid)) ?? ''}`, {
        flag: 'wx',
        mode: 0o600,
      });
      return () => rm(path, { force: true });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST' || attempt > 0) {
        throw new Error(`the data folder ${dir} cannot be locked: ${reason(error)}`);
      }
      const [owner, birth] = (await readFile(path, 'utf8').catch(() => '')).split(' ');
      if (Number(owner) > 0 && Number(owner) !== process.pid && (await isRunning(Number(owner), birth))) {
        throw new Error(`the data folder ${dir} is in use by process ${owner}`);
      }
      // In containers every node is process 1.
      if (await isOpenElsewhere(join(dir, DATABASE)))
        throw new Error(`the data folder ${dir} is in use by a process that is not seen from here`);
      await rm(path, { force: true });
    }
  }
}

/** Whether the very process that took the lock still runs: its number alone may be another's after a restart of the machine. */
async function isRunning(pid: number, birth: string | undefined): Promise<boolean> {
  try {
    process.kill(pid, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false;
  }
  const now = await birthOf(pid);
  return now === undefined || birth === undefined || birth === '' || now === birth;
}

/** When a process began, in the kernel's ticks (proc(5)); undefined where that cannot be read, `dead` for one that has ended. */
async function birthOf(pid: number): Promise<string | undefined> {
  try {
    const fields = (await readFile(`/proc/${pid}/stat`, 'latin1')).split(') ')[1].split(' ');
    return fields[0] === 'Z' || fields[0] === 'X' ? 'dead' : fields[19];
  } catch {
    return undefined;
  }
}

function reason(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'ENOSPC') return 'the disk is full';
  if (code === 'EROFS') return 'it is read-only';
  if (code === 'EACCES' || code === 'EPERM') {
    // In a container it is often a surprise who that is.
    const who = process.getuid === undefined ? 'this user' : `user ${process.getuid()}`;
    return `no permission to write there for ${who} (${code})`;
  }
  if (code === 'ENOTDIR' || code === 'EEXIST') return 'it is not a directory';
  return message;
}
