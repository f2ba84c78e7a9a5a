import type { Log } from '../../../cluster/environment.js';
import type { NodePart } from '../../../cluster/node-part.js';
import { quorumObjection, type Topology } from '../../../cluster/ring/index.js';
import { quorumsOf, type Settings } from '../../settings/config/index.js';

/**
 * Keeps the setting `replicas` at the N of the ring, so that CONFIG GET, the checks of CONFIG SET, and CONFIG
 * REWRITE go by it.
 */
export function followReplicas(settings: Settings, topology: () => Topology, log: Log): NodePart {
  const follow = (level: 'info' | 'warn'): void => {
    const { values } = settings;
    const [setting, replicas] = [values.replicas, topology().ring.replicas?.[0]];
    if (replicas === undefined || replicas === setting) return;
    log[level](
      { setting, replicas },
      'the setting "replicas" is ignored, because it applies only to a new cluster: this node uses the number of replicas that its cluster has. Run ringkv replicas only if you want to change that number',
    );
    // The change has checked the quorums that the nodes had then, not those of their config files.
    const objection = quorumObjection(quorumsOf(values), setting, replicas);
    if (objection !== null)
      log.warn(
        {},
        `${objection}. This node keeps running with these settings: change them to fit the cluster's number of replicas`,
      );
    settings.adopt('replicas', String(replicas));
  };
  return { formed: () => follow('warn'), ringChanged: () => follow('info') };
}
