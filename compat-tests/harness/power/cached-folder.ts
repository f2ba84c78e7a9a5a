// A folder behind the operating system's cache. It follows a trace, and tells what a power loss could leave.
import type { SimRandom } from '../../sim/world/sim-random.js';
import { type FileEvent, FOLDER } from './trace.js';

const SECTOR_BYTES = 512;
/** A file loses its unsynced sectors with one of these chances, so it may have one hole, or many. */
const LOSS_CHANCES = [0, 0, 0.002, 0.02, 0.3, 1];
/**
 * RocksDB renames `CURRENT` before it syncs the folder. It relies on a sync of these new files to save their
 * names too, as ext4, XFS and Btrfs do. No other file is granted that.
 */
const NAMED_BY_SYNC = /\.sst$|^MANIFEST/;

export type Files = ReadonlyMap<string, Buffer>;

/** `step` is the position of a change in the trace. */
type Change = { readonly step: number } & ({ at: number; bytes: Buffer } | { size: number });
/** A name gets a file or loses it. A rename does both to two names at once. */
type Naming = { readonly step: number; readonly names: readonly [string, CachedFile | undefined][] };

class CachedFile {
  size: number;
  private unsynced: Change[] = [];

  constructor(private synced: Buffer = Buffer.alloc(0)) {
    this.size = synced.length;
  }

  change(change: Change): void {
    this.unsynced.push(change);
    this.size = sizeAfter(this.size, change);
  }

  syncBefore(step: number): void {
    const covered = this.unsynced.filter((change) => change.step < step);
    this.unsynced = this.unsynced.slice(covered.length);
    this.synced = changed(this.synced, covered, () => true);
  }

  /** The file has a size that it once had, and each sector has the contents that it had at some time. */
  afterPowerLoss(random: SimRandom): Buffer {
    const { unsynced } = this;
    const count = random.chance(0.7) ? unsynced.length : random.below(unsynced.length + 1);
    const lossChance = random.pick(LOSS_CHANCES);
    const stale = new Set<number>();
    const bytes = changed(this.synced, unsynced.slice(0, count), (sector) => {
      if (random.chance(lossChance)) stale.add(sector);
      return !stale.has(sector);
    });
    // An append may also have arrived only in part.
    const last = unsynced[count - 1];
    if (last === undefined || 'size' in last || last.at < this.synced.length || random.chance(0.8))
      return bytes;
    return bytes.subarray(0, last.at + random.below(last.bytes.length));
  }
}

function sizeAfter(size: number, change: Change): number {
  return 'size' in change ? change.size : Math.max(size, change.at + change.bytes.length);
}

/** Applies the changes to a copy. `arrives` is asked for each sector of each write. */
function changed(old: Buffer, changes: readonly Change[], arrives: (sector: number) => boolean): Buffer {
  if (changes.length === 0) return old;
  const room = changes.reduce((most, change) => Math.max(most, sizeAfter(0, change)), old.length);
  const bytes = Buffer.concat([old], room);
  bytes.fill(0, old.length);
  for (const change of changes) {
    if ('size' in change) bytes.fill(0, change.size);
    else
      for (let at = change.at; at < change.at + change.bytes.length;) {
        const sector = Math.floor(at / SECTOR_BYTES);
        const end = (sector + 1) * SECTOR_BYTES;
        if (arrives(sector)) change.bytes.copy(bytes, at, at - change.at, end - change.at);
        at = end;
      }
  }
  return bytes.subarray(0, changes.reduce(sizeAfter, old.length));
}

export class CachedFolder {
  private readonly files = new Map<string, CachedFile>();
  private readonly syncedNames: Map<string, CachedFile | undefined>;
  private unsynced: Naming[] = [];
  /** The syncs in progress, by thread. */
  private readonly syncs = new Map<
    string,
    { readonly step: number; readonly file: CachedFile | undefined }
  >();
  private step = 0;

  /** The given files are on the disk. */
  constructor(files: Files = new Map()) {
    for (const [name, bytes] of files) this.files.set(name, new CachedFile(bytes));
    this.syncedNames = new Map(this.files);
  }

  follow(event: FileEvent): void {
    if (event.op === 'say') return;
    const step = this.step++;
    const { name } = event;
    const file = this.files.get(name);
    switch (event.op) {
      case 'open':
        if (file === undefined) return this.rename(step, [name, new CachedFile()]);
        return event.truncates ? file.change({ step, size: 0 }) : undefined;
      case 'write':
        return file?.change({ step, at: event.at ?? file.size, bytes: event.bytes });
      case 'truncate':
        return file?.change({ step, size: event.size });
      case 'rename':
        return this.rename(step, [name, undefined], [event.to, file]);
      case 'unlink':
        return this.rename(step, [name, undefined]);
      case 'sync begins':
        return void this.syncs.set(event.thread, { step, file });
      case 'sync ends':
        return this.synced(name, event.thread);
    }
  }

  afterPowerLoss(random: SimRandom): Files {
    const names = new Map(this.syncedNames);
    for (const naming of this.unsynced)
      if (random.chance(0.5)) for (const [name, file] of naming.names) names.set(name, file);
    return new Map(
      [...names].flatMap(([name, file]) => (file ? [[name, file.afterPowerLoss(random)] as const] : [])),
    );
  }

  private rename(step: number, ...names: Naming['names']): void {
    for (const [name, file] of names)
      file === undefined ? this.files.delete(name) : this.files.set(name, file);
    this.unsynced.push({ step, names });
  }

  private synced(name: string, thread: string): void {
    const { step, file } = this.syncs.get(thread)!;
    file?.syncBefore(step);
    const isCovered = (naming: Naming): boolean =>
      naming.step < step && (name === FOLDER || (NAMED_BY_SYNC.test(name) && naming.names[0][1] === file));
    for (const { names } of this.unsynced.filter(isCovered))
      for (const [one, itsFile] of names) this.syncedNames.set(one, itsFile);
    this.unsynced = this.unsynced.filter((naming) => !isCovered(naming));
  }
}
