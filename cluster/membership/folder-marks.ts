import type { Done } from '../../storage/engine/index.js';
import { jsonRow, metaKey, type RecordStore } from '../../storage/records/index.js';
import type { Clock } from '../environment.js';
import type { Greeting } from './greeting.js';

export const MARKS_ROW = metaKey('folder marks');

/** Identities remembered. The one with the lowest mark goes first. */
const MAX_MARKS = 4096;

/** What is known of tombstones that were forgotten. Merging takes the higher of each number. */
export interface Forgotten {
  /** None of them was above this reading of the hybrid clock. */
  readonly upTo: number;
  /** By node id: a folder with a lower mark may hold a value that one of them had deleted. */
  readonly marks: Readonly<Record<string, number>>;
  /** When all replicas of a slot last lost their data, Unix ms. That they lack a key of an earlier folder proves no delete. */
  readonly lostAt?: number;
}

export interface SavedMarks extends Forgotten {
  readonly nodeId: string;
  /** The mark of this folder. */
  readonly mark: number;
  /** The node has deleted keys without tombstones while it was alone, and `marks` does not say so yet. */
  readonly wasAlone?: boolean;
}

/** What a node with an old folder is told: the mark that it lacks, and `Forgotten.upTo`. */
export interface Shortfall {
  readonly mark: number;
  readonly upTo: number;
}

/**
 * Recognises a copy of a data folder that is older than a forgotten tombstone, whenever the copy was taken.
 *
 * A member raises and syncs its folder's *mark* before it agrees that tombstones are forgotten. Each member notes the marks of all, no
 * later than it drops the tombstones. Marks follow the clock, so a restored folder does not repeat those of its abandoned future.
 *
 * Promise: a folder whose mark is not below the noted one holds nothing that a forgotten tombstone had deleted.
 */
export class FolderMarks {
  /** This process has started on an old folder, which is yet to be cleaned (`healing/old-folder.ts`). */
  isCleaning: boolean;
  /** A peer has said that this folder is old. The process is about to end. */
  isRefused = false;
  mark: number;
  upTo: number;
  private lostAt: number;
  private readonly marks: Map<string, number>;
  private wasAlone: boolean;
  private isUnsaved = false;

  constructor(
    readonly nodeId: string,
    private readonly store: Pick<RecordStore, 'putRow' | 'putSynced' | 'whenOver' | 'writeError'>,
    private readonly clock: Pick<Clock, 'now'>,
    saved: SavedMarks | undefined,
  ) {
    this.mark = saved?.mark ?? 0;
    this.upTo = saved?.upTo ?? 0;
    this.lostAt = saved?.lostAt ?? 0;
    this.marks = new Map(Object.entries(saved?.marks ?? {}));
    this.wasAlone = saved?.wasAlone === true;
    this.isCleaning = isOldFolder(saved);
  }

  /** An old folder has given up its votes, and its proposals could bring deleted keys back. */
  static voidsProposals(saved: SavedMarks | undefined): boolean {
    return isOldFolder(saved);
  }

  /** The node must not serve. */
  get holdsNode(): boolean {
    return this.isCleaning || this.isRefused;
  }

  get known(): Forgotten {
    return { upTo: this.upTo, marks: Object.fromEntries(this.marks), lostAt: this.lostAt };
  }

  /** This folder may hold the only copies of keys. */
  get predatesLoss(): boolean {
    return this.mark < this.lostAt;
  }

  /** For this node's greeting. */
  get told(): Pick<Greeting, 'mark' | 'cleaning'> {
    return { mark: this.mark || undefined, cleaning: this.isCleaning || undefined };
  }

  /** The mark that the folder of that node must have. */
  markOf(nodeId: string): number {
    return this.marks.get(nodeId) ?? 0;
  }

  /** Why this node cannot be let in; null when it can. One that cleans its folder serves nobody, and needs its peers. */
  objection({ nodeId, mark = 0, cleaning }: Pick<Greeting, 'nodeId' | 'mark' | 'cleaning'>): string | null {
    if (cleaning === true || mark >= this.markOf(nodeId)) return null;
    return `its data folder may hold keys that were deleted since: mark ${this.markOf(nodeId)}, up to ${this.upTo}`;
  }

  /** Raises this folder's mark. It is synced, with all that was put before, when `done` is called without an error. */
  advance(done: (error: Error | null, mark: number) => void): void {
    if (this.holdsNode) return done(new Error('the data folder is old'), 0);
    const mark = this.nextMark(this.mark);
    this.mark = mark;
    this.save(true, (error) => done(error, mark));
  }

  /** What this folder lacks by a peer's knowledge, unless that is being made up for. */
  shortfallBy({ upTo, marks }: Forgotten): Shortfall | undefined {
    const mark = marks[this.nodeId] ?? 0;
    return mark > this.mark && !this.isCleaning ? { mark, upTo } : undefined;
  }

  /** Takes note, ahead of all that is put later. True if any of it was news. */
  learn({ upTo, marks, lostAt = 0 }: Forgotten): boolean {
    const news = Object.entries(marks).filter(([nodeId, mark]) => mark > this.markOf(nodeId));
    const isNews = news.length > 0 || lostAt > this.lostAt;
    if (!isNews && upTo <= this.upTo && !this.isUnsaved) return false;
    this.lostAt = Math.max(this.lostAt, lostAt);
    this.upTo = Math.max(this.upTo, upTo);
    for (const [nodeId, mark] of news) this.note(nodeId, mark);
    this.save(false);
    return isNews;
  }

  /** Another disk has taken this one's place, so tombstones are forgotten without it from here on. */
  displace(nodeId: string): void {
    this.note(nodeId, this.nextMark(this.markOf(nodeId)));
    this.save(false);
  }

  /** Call before a node that is alone deletes a key without a tombstone. */
  forgetsAlone(): void {
    if (this.wasAlone) return;
    this.wasAlone = true;
    this.save(false);
  }

  /** The node has peers: copies of the time when it was alone are old from here on. `upTo`: above all that it has deleted. */
  endAlone(upTo: number, noted: () => void): void {
    if (!this.wasAlone || this.holdsNode) return;
    this.wasAlone = false;
    this.upTo = Math.max(this.upTo, upTo);
    this.mark = this.nextMark(this.mark);
    this.note(this.nodeId, this.mark);
    this.save(true, noted);
  }

  /** The next start is to clean this folder. Synced. */
  fallShort({ mark, upTo }: Shortfall, done: Done): void {
    this.upTo = Math.max(this.upTo, upTo);
    this.note(this.nodeId, Math.max(mark, this.markOf(this.nodeId)));
    this.save(true, done);
  }

  /** The folder holds nothing that was deleted before it should have had this mark. Synced. */
  cleaned(mark: number, done: Done): void {
    this.mark = mark;
    this.save(true, (error) => {
      if (error === null) this.isCleaning = mark < this.markOf(this.nodeId);
      done(error);
    });
  }

  /** Writes again what the disk has refused. */
  tick(): void {
    if (this.isUnsaved && this.store.writeError === null) this.save(true);
  }

  private nextMark(after: number): number {
    return Math.max(after + 1, Math.floor(this.clock.now()));
  }

  private note(nodeId: string, mark: number): void {
    this.marks.set(nodeId, mark);
    if (this.marks.size <= MAX_MARKS) return;
    const [lowest] = [...this.marks].reduce((a, b) => (b[1] < a[1] ? b : a));
    this.marks.delete(lowest);
  }

  private save(isSynced: boolean, done: Done = () => {}): void {
    const { store, nodeId, mark, wasAlone } = this;
    const row = jsonRow({ ...this.known, nodeId, mark, wasAlone } satisfies SavedMarks);
    this.isUnsaved = false;
    store.whenOver(isSynced ? store.putSynced(MARKS_ROW, row) : store.putRow(MARKS_ROW, row), (error) => {
      if (error !== null) this.isUnsaved = true;
      done(error);
    });
  }
}

function isOldFolder(saved: SavedMarks | undefined): boolean {
  return saved !== undefined && saved.mark < (saved.marks[saved.nodeId] ?? 0);
}

/** What the refused node reads in an `objection`; undefined when it was refused for another reason. */
export function shortfallIn(reason: string): Shortfall | undefined {
  const match = /deleted since: mark (\d{1,16}), up to (\d{1,16})/.exec(reason);
  return match === null ? undefined : { mark: Number(match[1]), upTo: Number(match[2]) };
}

/** What a peer has sent as JSON; undefined when it is garbled. */
export function parseForgotten(text: string): Forgotten | undefined {
  try {
    const { upTo, marks, lostAt = 0 } = JSON.parse(text) as Forgotten;
    return [upTo, lostAt, ...Object.values(marks)].every(Number.isSafeInteger)
      ? { upTo, marks, lostAt }
      : undefined;
  } catch {
    return undefined;
  }
}
