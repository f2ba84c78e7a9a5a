// @module-tag long
// A service grows to six nodes, and its leader dies while the cluster is still unsharded.
import { describe, it } from 'vitest';
import { installPackages } from '../programs/list.js';
import { growAndKillLeader, type Moment, replies, STEP_WAIT_MS } from './growing-service.js';

const MOMENTS: [string, Moment][] = [
  ['as the command begins', (tool) => tool.says(/ringkv will now/, STEP_WAIT_MS)],
  ['while keys move to their new slots', (_, leader) => replies(leader, ['KV.PREFIXES'], /bull:/)],
];

describe.skipIf(!installPackages())('a service with sessions, queues, searches and a rule', () => {
  it.each(MOMENTS)('grows without an error if the leader is killed %s', { timeout: 600_000 }, (_, moment) =>
    growAndKillLeader(moment),
  );
});
