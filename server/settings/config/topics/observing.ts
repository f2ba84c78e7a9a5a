import { eventClasses } from '../event-classes.js';
import { integer, percentiles, yesNo } from '../kinds.js';
import { mutable, mutableMs, row } from '../setting-row.js';

/** The settings for the slow log, latency statistics and keyspace events. */
export const OBSERVING = {
  'slowlog-log-slower-than': row(
    integer(-1, 1_000_000_000_000),
    '10000',
    'Commands that run longer than this are kept in the slow log; negative = none.',
    { mutable: true, unit: 'µs' },
  ),
  'slowlog-max-len': row(integer(0, 1_000_000), '128', 'Maximum number of entries in the slow log.', mutable),
  'slowlog-entry-max-argc': row(
    integer(2, 2 ** 31 - 1),
    '32',
    'Maximum number of arguments kept in a slow log entry.',
    mutable,
  ),
  'slowlog-entry-max-string-len': row(
    integer(1, 2 ** 31 - 1),
    '128',
    'Maximum bytes of each argument kept in a slow log entry.',
    mutable,
  ),
  'latency-tracking': row(
    yesNo(),
    'yes',
    'Whether INFO latencystats and LATENCY HISTOGRAM show how long commands take. The metrics always do.',
    mutable,
  ),
  'latency-tracking-info-percentiles': row(
    percentiles(),
    '50 99 99.9',
    'Percentiles in INFO latencystats.',
    mutable,
  ),
  'latency-monitor-threshold': row(
    integer(0, 3_600_000),
    '0',
    'Events that take longer than this are kept for LATENCY; 0 = none.',
    mutableMs,
  ),
  'notify-keyspace-events': row(
    eventClasses(),
    '',
    'Which keyspace events are published. Setting it on one node turns them on for the whole cluster.',
    mutable,
  ),
} as const;
