import { setTimeout as wait } from 'node:timers/promises';
import type { NodeAddress } from '../../cli/operator/index.js';
import { size } from '../../formats/index.js';
import { Evictions, empty, isEmpty, librariesIn, passes, Target } from '../import/index.js';
import { Attempt } from './attempt.js';
import {
  COPY_MARK,
  type ImportStatus,
  importStatus,
  joinImport,
  MarkMoved,
  Marks,
  type Position,
} from './marks.js';
import { type Shard, Source } from './source.js';
import { type SourceAddress, titleOf } from './source-address.js';
import { CannotApply, NewCopyNeeded } from './stops.js';
import { missingAt, sideEffectsOn } from './warnings.js';

const TRY_AGAIN_AFTER_MS = 1000;

export interface FollowOptions {
  readonly source: SourceAddress;
  readonly target: NodeAddress;
  /** The target's own data may be deleted. */
  readonly replace: boolean;
  /** Tells the user what has happened, or of a fault that is being mended. */
  say(line: string): void;
}

/**
 * `ringkv import redis://host --follow`: a full copy, and then the replication stream, until `ringkv switch`
 * ends the import.
 *
 * Promise: whatever dies, the target holds each of the source's writes once, or it is copied anew. All state
 * is in the target (`marks.ts`), so any importer can take over. A new copy is always of all shards:
 * `FLUSHALL` is the one sure way to delete what the source has deleted meanwhile.
 */
export class Follow {
  private readonly source: Source;
  private attempt: Attempt | undefined;
  /** Its own run; 0: it has written nothing yet. */
  private run = 0;
  private mustCopy = false;
  /** Since the latest copy began, or else since this importer did. */
  private evictions: Evictions | undefined;

  constructor(private readonly options: FollowOptions) {
    this.source = new Source(options.source);
  }

  /** What it does at this moment, in a line. */
  get state(): string {
    const { phase = 'asking', replicas = [], loaded = [] } = this.attempt ?? {};
    const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);
    if (phase === 'asking') return 'waiting for the source';
    if (phase === 'receiving')
      return `receiving the full copy: ${size(sum(replicas.map(({ copy }) => copy.length)))}`;
    if (phase === 'loading') return `writing the full copy: ${sum(loaded.map(({ keys }) => keys))} keys`;
    const behind = size(sum(replicas.map(({ bytesBehind }) => bytesBehind)));
    const lag = `lag ${Math.max(...replicas.map(({ lagMs }) => lagMs))} ms, ${behind} to apply`;
    return replicas.every(({ isConnected }) => isConnected)
      ? `following: ${lag}`
      : 'following: the connection to the source is lost, reconnecting';
  }

  /** Resolves when the import was ended, unless the target has evicted keys. */
  async untilEnded(): Promise<void> {
    const target = await Target.open(this.options.target);
    // A wrong address is reported, not waited for.
    for (const warning of [
      ...(await sideEffectsOn(await this.source.shards())),
      ...(await missingAt(target)),
    ])
      this.options.say(warning);
    for (; ; await wait(TRY_AGAIN_AFTER_MS)) {
      try {
        await this.tryOnce(target);
      } catch (thrown) {
        const error = thrown as Error;
        if (error.message.startsWith('ENDED ')) break;
        this.bear(error);
      } finally {
        this.attempt?.close();
        this.attempt = undefined;
      }
    }
    const evicted = await this.evictions?.news();
    if (evicted !== undefined)
      throw new Error(`the import has ended, but ${evicted}, so it may lack keys of the source`);
  }

  /** Throws what another attempt does not mend. */
  private bear(error: Error): void {
    const { say } = this.options;
    if (error instanceof CannotApply)
      throw new Error(
        `the import stopped because a write of the source cannot be applied: ${error.message}. Run this command again to start over with a new full copy, or send KV.FOLLOW END to the target to abandon the import`,
      );
    if (error instanceof NewCopyNeeded) {
      this.mustCopy = true;
      say(`${error.message}; a new full copy is needed, which the importer attempts by itself`);
    } else if (passes(error) || error instanceof MarkMoved) say(`${error.message}; trying again`);
    else throw error;
  }

  private async tryOnce(target: Target): Promise<never> {
    const { options, source } = this;
    await this.mustBeCurrent();
    const shards = await source.shards();
    const attempt = new Attempt(shards, { ...options, source, notice: options.say });
    this.attempt = attempt;
    return Promise.race([attempt.failed, this.carryOut(attempt, target)]);
  }

  private async carryOut(attempt: Attempt, target: Target): Promise<never> {
    const { say } = this.options;
    const status = await importStatus(target);
    const saved = await this.savedPositions(status, attempt.shards);
    if (saved !== undefined) {
      const why = await attempt.resume(saved);
      if (why === null) {
        await attempt.join(await this.begin(target));
        this.evictions ??= await Evictions.fromNow(target);
        say('resuming the import where it stopped');
        return attempt.follow(saved);
      }
      say(`${why}; a new full copy is needed, which the importer attempts by itself`);
    }
    await this.mayReplace(status, target);
    await attempt.receiveCopies(target);
    // The copy may have taken long, and somebody may have written meanwhile.
    const isReplacing = await this.mayReplace(await importStatus(target), target);
    if (isReplacing && !(await target.has('FLUSHALL'))) await this.emptyByWalk(target);
    await attempt.join(await this.begin(target));
    this.evictions = await Evictions.fromNow(target);
    const positions = await attempt.loadCopies(isReplacing);
    const evicted = await this.evictions.news();
    if (evicted !== undefined) say(evicted);
    this.mustCopy = false;
    const keys = attempt.loaded.reduce((sum, loaded) => sum + loaded.keys, 0);
    say(`${keys} keys copied; following until \`ringkv switch\` ends the import`);
    return attempt.follow(positions);
  }

  private async savedPositions(
    status: ImportStatus,
    shards: readonly Shard[],
  ): Promise<readonly Position[] | undefined> {
    if (this.run === 0 && status.source === null) return undefined;
    const joined = await joinImport(this.options.target, this.run || status.run);
    const positions = new Marks(joined, this.options.say).positions(shards).finally(() => joined.close());
    return positions.then((found) => (this.mustCopy ? undefined : found));
  }

  /** False: the target is empty. Rejects if it holds data that this importer must not delete. */
  private async mayReplace({ source }: ImportStatus, target: Target): Promise<boolean> {
    if (this.options.replace || this.run !== 0 || source === titleOf(this.options.source)) return true;
    if (source !== null)
      throw new Error(
        `the import was refused because the target has an unfinished import from another source, ${source}. Add --replace to abandon that import and delete ALL keys and function libraries of the target first`,
      );
    if (!(await isEmpty(target)))
      throw new Error(
        'the import was refused because the target already holds keys. Use an empty target, or add --replace to delete ALL its keys and function libraries first',
      );
    // The first copy would keep the libraries, but any later one deletes them.
    if ((await librariesIn(target)) > 0)
      throw new Error(
        'the target holds function libraries: --replace deletes ALL of them before the copy is written',
      );
    return false;
  }

  /** A walk does not see expired keys, and the target deletes those only while no import is under way. */
  private async emptyByWalk(target: Target): Promise<void> {
    const joined = await joinImport(this.options.target, await this.begin(target));
    await new Marks(joined, this.options.say)
      .overwrite(COPY_MARK, String(this.run))
      .finally(() => joined.close());
    await target.ask(0, 'KV.FOLLOW', 'END');
    this.run = 0;
    await empty(target);
  }

  /** A new run disconnects all earlier importers, and this one's earlier attempts. */
  private async begin(target: Target): Promise<number> {
    await this.mustBeCurrent();
    this.run = Number(await target.ask(0, 'KV.FOLLOW', 'BEGIN', titleOf(this.options.source)));
    return this.run;
  }

  /** Rejects if the import has ended, or another importer has taken it over. */
  private async mustBeCurrent(): Promise<void> {
    if (this.run !== 0) (await joinImport(this.options.target, this.run)).close();
  }
}
