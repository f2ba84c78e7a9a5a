// @module-tag long
// A service grows to six nodes, and its leader dies once the switch to shards has begun.
import { describe, it } from 'vitest';
import { installPackages } from '../programs/list.js';
import { growAndKillLeader, type Moment, replies } from './growing-service.js';

const MOMENTS: [string, Moment][] = [
  [
    'at the switch to shards',
    (_, leader) => replies(leader, ['KV.RING', 'VOTES'], /shards-to-be\r\n:(?!1\r)/),
  ],
  ['while the new nodes copy', (_, leader) => replies(leader, ['KV.RING'], /joining/)],
];

describe.skipIf(!installPackages())('a service with sessions, queues, searches and a rule', () => {
  it.each(MOMENTS)('grows without an error if the leader is killed %s', { timeout: 600_000 }, (_, moment) =>
    growAndKillLeader(moment),
  );
});
