import { eventClasses } from '../event-classes.js';
import { integer } from '../kinds.js';
import { mutable, mutableMs, row } from '../setting-row.js';

/** What a node records and reports of its work. */
export const OBSERVING = {
  'slowlog-log-slower-than': row(
    integer(-1, 1_000_000_000_000),
    '10000',
    'Commands that ran longer are kept in the slow log; negative = none.',
    { mutable: true, unit: 'µs' },
  ),
  'slowlog-max-len': row(integer(0, 1_000_000), '128', 'Entries of the slow log.', mutable),
  'latency-monitor-threshold': row(
    integer(0, 3_600_000),
    '0',
    'Events that took longer are kept for LATENCY; 0 = none.',
    mutableMs,
  ),
  'notify-keyspace-events': row(
    eventClasses(),
    '',
    'Which keyspace events are published. Setting it on one node turns them on for the whole cluster.',
    mutable,
  ),
} as const;
