import { Target } from '../import/index.js';
import type { Side } from './compare.js';
import type { StreamPlace } from './psync.js';
import { RingPause } from './ring-pause.js';
import type { RingSource } from './ring-source.js';
import { redisSide, ringSide } from './sides.js';
import { type Shard, type Source, WHOLE } from './source.js';
import { nameOf } from './source-address.js';
import { SourceLink } from './source-link.js';
import { SourcePause, type WritePause } from './source-pause.js';

/** The servers that take the writes until a switch. */
export interface SwitchSource {
  /** One for each replication stream. */
  readonly sides: readonly Side[];
  /** Returns for each stream a place behind all acknowledged writes. Without a stream, its id is empty. */
  ends(): Promise<readonly StreamPlace[]>;
  /** Prepares the pause, and rejects if a server that may take writes cannot be paused. */
  pause(): Promise<WritePause>;
  /** Rejects if the source has changed, so that writes may have passed by the pause or the streams. */
  mustBeUnchanged(): Promise<void>;
}

export async function redisSwitchSource(source: Source, shards: readonly Shard[]): Promise<SwitchSource> {
  const masters = await Promise.all(shards.map(({ address }) => SourceLink.open(address)));
  return {
    sides: masters.map(redisSide),
    ends: () => Promise.all(masters.map(endOf)),
    pause: () => SourcePause.of(source, masters, shards[0].name !== WHOLE),
    async mustBeUnchanged() {
      if (!(await source.isSettled(shards))) throw new Error('slots are moving in the source');
      const present = await source.shards();
      if (present.some(({ address }, i) => nameOf(address) !== nameOf(shards[i]?.address ?? address)))
        throw new Error('a master of the source changed during the switch');
    },
  };
}

async function endOf(master: SourceLink): Promise<StreamPlace> {
  const { isMaster, id = '', offset } = await master.replication();
  if (isMaster) return { id, offset };
  throw new Error(
    `${nameOf(master.address)} is a replica: run the switch again with its master as the source, since writes have to be paused there`,
  );
}

export async function ringSwitchSource(ring: RingSource): Promise<SwitchSource> {
  const cluster = await Target.open(await ring.servingNode());
  let pause: RingPause | undefined;
  return {
    sides: [ringSide(cluster)],
    async ends() {
      const [id, offset] = ((await cluster.ask(0, 'KV.OFFSET')) as [string, number] | null) ?? ['', 0];
      return [{ id, offset }];
    },
    async pause() {
      await ring.servingNode();
      pause = await RingPause.of(ring.facts.nodes);
      return pause;
    },
    async mustBeUnchanged() {
      await ring.servingNode();
      pause?.mustCover(ring.facts.nodes);
    },
  };
}
