import { setTimeout as wait } from 'node:timers/promises';
import { Evictions, Target } from '../import/index.js';
import type { NodeAddress } from '../operator/index.js';
import { compare } from './compare.js';
import { ImportProgress, importStatus, joinImport } from './import-progress.js';
import { type Shard, Source, WHOLE } from './source.js';
import { nameOf, type SourceAddress } from './source-address.js';
import { SourceLink } from './source-link.js';
import { SourcePause } from './source-pause.js';

const LOOK_EVERY_MS = 20;
/**
 * The first pause of the source is this much longer than the timeout. If this program is killed, the source
 * then resumes by itself.
 */
const SPARE_MS = 5000;

export interface SwitchOptions {
  readonly source: SourceAddress;
  readonly target: NodeAddress;
  /**
   * Time limit for each stage: catching up before the pause, finding the replicas, and the checks during the
   * pause.
   */
  readonly timeoutMs: number;
  /** How long the source stays paused after a successful switch. */
  readonly pauseMs: number;
  /**
   * About how many keys to compare between source and target. With 0, not even the key counts are compared.
   */
  readonly sample: number;
  /** Rejects when the user interrupts the command. */
  readonly interrupted: Promise<never>;
  say(line: string): void;
}

/**
 * Implements `ringkv switch`. It either ends the import while the source is paused and the target has all its
 * writes, or lifts the pause and rejects.
 */
export async function switchOver(options: SwitchOptions): Promise<void> {
  const { timeoutMs, pauseMs, say } = options;
  const target = await Target.open(options.target);
  const status = await importStatus(target);
  if (status.source === null)
    throw new Error(
      'no import with --follow is running on the target: start `ringkv import redis://host --follow` first',
    );
  const progress = new ImportProgress(await joinImport(options.target, status.run), () => {});
  const source = new Source(options.source);
  const shards = await source.shards();
  const masters = await Promise.all(shards.map(({ address }) => SourceLink.open(address)));
  const inTime = <T>(work: Promise<T>): Promise<T> =>
    Promise.race([work, options.interrupted, late(timeoutMs)]);
  // Catch up before pausing, so that the source's writers are not paused if the importer is down or far
  // behind.
  await inTime(caughtUp(shards, masters, progress));
  const pause = await inTime(SourcePause.of(source, masters, shards[0].name !== WHOLE));
  try {
    const check = async (): Promise<void> => {
      await pause.hold(timeoutMs + SPARE_MS);
      say('writes are paused on the source; waiting for the last ones to reach the target');
      await caughtUp(shards, masters, progress);
      if (!(await source.isSettled(shards))) throw new Error('slots are moving in the source');
      if (options.sample === 0) return;
      const { keys, sampled } = await compare(masters, target, options.sample).catch((error: Error) =>
        Evictions.ever(target).blame(error),
      );
      say(`both sides have ${keys} keys, and the ${sampled} that were compared are equal`);
    };
    await inTime(check());
    const present = await source.shards();
    if (present.some(({ address }, i) => nameOf(address) !== nameOf(shards[i]?.address ?? address)))
      throw new Error('a master of the source changed during the switch');
    await pause.hold(pauseMs);
    await target.ask(0, 'KV.FOLLOW', 'END');
  } catch (error) {
    throw new Error(`${(error as Error).message}. Do not switch: ${await pause.lift()}`);
  }
  say('switch now: point your applications at RingKV');
  say(
    `Writes stay paused on the old server for ${pauseMs / 1000} seconds. Shut it down before then: later writes there are not copied.`,
  );
  if (pause.unreached.length > 0)
    say(
      `warning: these replicas of the source could not be reached and are not paused. Keep them down, or one could be promoted and accept writes that are not copied: ${pause.unreached.join(', ')}`,
    );
  if (pause.replicaNames.length > 0)
    say(
      `Its replicas are paused too, since they could be promoted: ${pause.replicaNames.join(', ')}. Stop any Sentinels first, then these replicas.`,
    );
}

async function late(ms: number): Promise<never> {
  await wait(ms, undefined, { ref: false });
  throw new Error(
    `the switch was cancelled because the target has not caught up within ${ms / 1000} seconds: check that \`ringkv import --follow\` is running with a small lag, then try again`,
  );
}

/** Resolves when the target has applied everything that the masters had written at the time of the call. */
async function caughtUp(
  shards: readonly Shard[],
  masters: readonly SourceLink[],
  progress: ImportProgress,
): Promise<void> {
  const ends = await Promise.all(
    masters.map(async (master) => {
      const end = await master.replication();
      if (!end.isMaster)
        throw new Error(
          `${nameOf(master.address)} is a replica: run the switch again with its master as the source, since writes have to be paused there`,
        );
      return end;
    }),
  );
  for (; ; await wait(LOOK_EVERY_MS)) {
    const positions = await progress.positions(shards);
    if (positions?.every(({ id, offset }, i) => id === ends[i].id && offset >= ends[i].offset)) return;
  }
}
