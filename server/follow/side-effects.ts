import { isWatched } from './sentinels.js';
import type { Shard } from './source.js';
import { nameOf } from './source-address.js';
import { asking } from './source-link.js';

/** Warnings about what the importer changes for the source by being its replica. */
export async function sideEffectsOn(shards: readonly Shard[]): Promise<string[]> {
  const warnings = [
    'the source counts this importer as a replica: WAIT includes it, and SHUTDOWN waits for it up to shutdown-timeout',
  ];
  for (const { address } of shards)
    await asking(address, async (server) => {
      const name = nameOf(address);
      const [info] = await server.link.pipeline([['INFO', 'replication']]);
      if (/^min_slaves_good_slaves:/m.test(String(info)))
        warnings.push(
          `${name} counts it for min-replicas-to-write: raise that by one for as long as the importer runs`,
        );
      if (await isWatched(server))
        warnings.push(
          `the Sentinels of ${name} list it as a dead replica until SENTINEL RESET, and never promote it`,
        );
    });
  return warnings.map((warning) => `warning: ${warning}`);
}
