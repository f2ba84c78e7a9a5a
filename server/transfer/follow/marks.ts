import { setTimeout as wait } from 'node:timers/promises';
import { tagOf } from '../../../cluster/ring/index.js';
import { type Answer, fieldsOf, type NodeAddress, Unreachable } from '../../cli/operator/index.js';
import { type Argv, explained, passes, Target, type Write } from '../import/index.js';
import type { StreamPlace } from './psync.js';
import type { Shard } from './source.js';

const TRY_AGAIN_AFTER_MS = 100;
/** Holds the number of the newest full copy. Marks of other copies do not count. */
export const COPY_MARK = 'follow copy';

/** How far the target has applied a shard's stream. As JSON it is the value of a mark. */
export interface Position extends StreamPlace {
  readonly copy: number;
  /** The database that the stream has selected there. */
  readonly db: number;
  /** The target is or was sharded: slots may be further, and have marks of their own. */
  readonly bySlot?: true;
  /**
   * Writes are under way that no mark guards. After a fault only a new copy can tell what the target should
   * hold.
   */
  readonly doubt?: number | undefined;
}

export const positionMark = ({ name }: Shard): string => `follow position ${name}`;

/** It lies in that slot of the target. */
export const slotMark = (slot: number, copy: number, shard: number): string =>
  `${tagOf(slot)}follow ${copy} ${shard}`;

/** The mark holds neither what was expected nor what was to be written. */
export class MarkMoved extends Error {
  constructor(readonly found: string) {
    super('the import position stored in the target is not the expected one');
  }
}

export interface ImportStatus {
  /** null: no import is under way. */
  readonly source: string | null;
  readonly run: number;
}

export async function importStatus(target: Target): Promise<ImportStatus> {
  const fields = fieldsOf(await target.ask(0, 'KV.FOLLOW', 'STATUS'));
  return { source: fields.get('source') as string | null, run: Number(fields.get('run')) };
}

/** Connections for which no key expires, and which the target ends when another run begins. */
export function joinImport(address: NodeAddress, run: number): Promise<Target> {
  return Target.open(address, [['KV.FOLLOW', 'JOIN', String(run)]]);
}

/**
 * The importer's marks in the target (`commands/ringkv/follow.ts`). It waits for a target that is away for as
 * long as that takes.
 */
export class Marks {
  /** `target` has joined the import. `notice` is told of faults that are being mended. */
  constructor(
    readonly target: Target,
    private readonly notice: (text: string) => void,
  ) {}

  /** Empty: there is no such mark. */
  async read(name: string): Promise<string> {
    const outcome = await this.run([name], []);
    if (outcome instanceof Error) throw outcome;
    return String(outcome[0]);
  }

  /**
   * Applies the writes and moves the mark, both or neither, and only once however often it has to be sent.
   */
  async move(name: string, from: string, to: string, writes: readonly Write[] = []): Promise<void> {
    const outcome = await this.run([name, from, to], writes);
    if (!(outcome instanceof Error)) return;
    const found = await this.read(name);
    if (found !== to) throw found === from ? outcome : new MarkMoved(found);
  }

  async overwrite(name: string, to: string): Promise<void> {
    await this.move(name, await this.read(name), to);
  }

  /** Of the shards, if the stream of each can go on from there. */
  async positions(shards: readonly Shard[]): Promise<readonly Position[] | undefined> {
    const copy = Number(await this.read(COPY_MARK));
    const positions: Position[] = [];
    for (const shard of shards) {
      const position = JSON.parse((await this.read(positionMark(shard))) || 'null') as Position | null;
      if (position?.copy !== copy || position.doubt !== undefined) return undefined;
      positions.push(position);
    }
    return positions;
  }

  private async run(mark: Argv, writes: readonly Write[]): Promise<readonly Answer[] | Error> {
    const first = writes[0]?.db ?? 0;
    const commands: Argv[] = [['MULTI'], ['KV.FOLLOW', 'MARK', ...mark]];
    let selected = first;
    for (const { db, argv } of writes) {
      if (db !== selected) commands.push(['SELECT', String(db)]);
      commands.push(argv);
      selected = db;
    }
    if (selected !== first) commands.push(['SELECT', String(first)]);
    commands.push(['EXEC']);
    for (;;) {
      const outcome = await this.target.send(first, commands).then(
        (answers) => outcomeOf(commands, answers),
        (error: Error) => (passes(error) ? error : Promise.reject(error)),
      );
      if (!(outcome instanceof Error && passes(outcome))) return outcome;
      this.notice(`the target does not answer: ${outcome.message}; trying again`);
      await wait(TRY_AGAIN_AFTER_MS);
    }
  }
}

function outcomeOf(commands: readonly Argv[], answers: readonly Answer[]): readonly Answer[] | Error {
  const last = answers.at(-1);
  if (Array.isArray(last)) return last;
  if (last instanceof Unreachable) return last;
  const at = answers.findIndex((answer) => answer instanceof Error);
  const error = answers[at] as Error;
  return error === last || passes(error) ? error : explained(error, commands[at]);
}
