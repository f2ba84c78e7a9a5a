import { type FactWorld, SharedFact } from '../../../cluster/facts/index.js';
import { INTERNAL_DB, metaKey } from '../../../storage/records/index.js';
import { MAX_DATABASES } from '../../formats/index.js';

export const IMPORT_ROW = metaKey('import');
/** The question that carries an `ImportState` to a peer. */
export const TELL_IMPORT = 85;

/** The database number of an importer's marks. No client can select it. */
export const MARKS_DB: number = MAX_DATABASES;

export interface ImportState {
  /** Names the importer that may write. Unix ms, above all runs that the node knew: of two states the later one counts. */
  readonly run: number;
  /** The address of the Redis that is followed. Empty: no import is under way. */
  readonly source: string;
}

export const NO_IMPORT: ImportState = { run: 0, source: '' };

export function isImportState(value: unknown): value is ImportState {
  const { run, source } = (value ?? {}) as Partial<ImportState>;
  return Number.isSafeInteger(run) && typeof source === 'string';
}

/** The stored databases of an importer's transaction. Its marks are keys of the internal one. */
export function withInternal(physical: readonly number[]): readonly number[] {
  return Object.assign([...physical], { [MARKS_DB]: INTERNAL_DB });
}

/**
 * Whether `ringkv import --follow` is under way, as a shared fact.
 *
 * Meanwhile keys expire as on a replica of Redis. Clients do not see a key whose time is over, but no node sweeps it, and the importer's commands
 * still find it: its renewal may be on its way, and otherwise the source sends a DEL. Stored expiries are the true ones, so the end changes no key.
 */
export class FollowedImport {
  readonly fact: SharedFact<ImportState>;

  constructor(
    saved: ImportState,
    world: FactWorld,
    private readonly nowMs: () => number,
  ) {
    this.fact = new SharedFact(
      world,
      {
        row: IMPORT_ROW,
        merge: (own, told) => (isLater(told, own) ? told : own),
        isWorthTelling: ({ run }) => run > 0,
        tell: (peer, state, done) =>
          world.node.query(peer, TELL_IMPORT, JSON.stringify(state), (answer) => done(answer === '1')),
      },
      saved,
    );
  }

  get state(): ImportState {
    return this.fact.value;
  }

  get isOn(): boolean {
    return this.state.source !== '';
  }

  /** Begins a new run, or ends the import if `source` is empty. `done` gets an error line, or null when a majority has the change on disk. */
  change(source: string, done: (failure: string | null, run: number) => void): void {
    const run = Math.max(this.nowMs(), this.state.run + 1);
    this.fact.change({ run, source }, (failure) => done(failure, run));
  }

  /** Takes a peer's state. */
  answer(payload: string, reply: (answer: string) => void): void {
    const told = parse(payload);
    if (isImportState(told)) this.fact.take(told, (failure) => reply(failure === null ? '1' : '0'));
    else reply('0');
  }
}

function isLater(one: ImportState, other: ImportState): boolean {
  return one.run === other.run ? one.source > other.source : one.run > other.run;
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
