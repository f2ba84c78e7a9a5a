import type { Log } from '../../../cluster/environment.js';
import type { NodePart } from '../../../cluster/node-part.js';
import type { Topology } from '../../../cluster/ring/index.js';
import type { Settings } from '../../settings/config/index.js';

const WARNING =
  'The cluster is in Dynamo mode, in which a network partition or a loss of power can lose acknowledged writes. To prevent that, give it shards: ringkv shard --consensus. To keep Dynamo mode without this warning, set "sharding dynamo" on all nodes.';

/**
 * Returns a warning if the cluster is in Dynamo mode although this node's settings do not ask for it, and
 * otherwise null. The ring does not record how it got its mode, so only the setting shows a choice.
 */
export function dynamoWarning(topology: Topology, { values: { sharding } }: Settings): string | null {
  const isDynamo = !topology.unsharded && !topology.hasSerialWrites && !topology.alone;
  return isDynamo && sharding !== 'dynamo' && sharding !== 'yes' ? WARNING : null;
}

/** Logs the warning at each start, and when the cluster enters Dynamo mode. */
export function warnOfDynamoMode(topology: () => Topology, settings: Settings, log: Log): NodePart {
  let last: string | null = null;
  const check = (): void => {
    const warning = dynamoWarning(topology(), settings);
    if (warning !== null && last === null) log.warn({}, warning);
    last = warning;
  };
  return { formed: check, ringChanged: check };
}
