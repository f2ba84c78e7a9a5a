import { head, row, verdict, whole } from '../report.js';
import { perSecond, type Span } from './load.js';

const KEEPS = 0.7;
const MOVES = 1.15;
const EVEN = 0.1;
/** Of what is offered so much is answered in the same time. */
const ANSWERED = 0.99;

/** A change of the ring, or of its processes, and what clients noticed. */
export interface Step {
  readonly name: string;
  /** Requests a second that clients made, come what may; null: each made the next when one was answered. */
  readonly offered: number | null;
  /** The same clients before it, */
  readonly before: Span;
  /** and after it: where another number of nodes shares the machine, that alone makes a difference. */
  readonly after?: Span;
  readonly span: Span;
  /** By the ring: copies of slots that got a new replica, and what could not have been fewer. */
  readonly moved?: { readonly copies: number; readonly ideal: number };
  /** By the nodes: keys that came to who had nothing of them, and what could not have been fewer; and later records of keys that had come. */
  readonly received?: { readonly added: number; readonly due: number; readonly renewed: number };
  /** Of records that members received. */
  readonly bytes?: number;
  /** Keys on each node afterwards. */
  readonly keys?: readonly number[];
  /** Whether throughput is held to the mark: not where part of the nodes is away. */
  readonly keepsUp: boolean;
}

const NOTICED = [
  'what happens',
  'lasted',
  'requests/s offered',
  'before',
  'after',
  'meanwhile',
  'of before',
  'of the lower',
  'worst second',
  'failed',
  'stale reads',
  'p99 of reads (before)',
  'of writes (before)',
  'slowest',
  'CPU µs/request (before, after)',
  '',
];
const MOVED = [
  'what moved',
  'slots, of ideal',
  'keys received, of ideal',
  'received again',
  'bytes',
  'keys per node, off even',
];

/** What clients noticed, and what moved. */
export function stepTables(steps: readonly Step[]): string {
  return [
    ...[head(NOTICED), ...steps.map(noticed)],
    ...['', head(MOVED), ...steps.filter(({ keys }) => keys).map(moved)],
  ].join('\n');
}

/** What was promised and is not so, in words. */
export function missed(step: Step): string[] {
  const { name, span, before, offered, moved, received, keys, keepsUp } = step;
  const told: string[] = [];
  if (span.failed > 0) told.push(`${span.failed} commands failed`);
  if (span.stale > 0) told.push(`${span.stale} reads were stale`);
  if (keepsUp && perSecond(span) < KEEPS * perSecond(before))
    told.push(`throughput fell below ${KEEPS} of before`);
  if (offered !== null && perSecond(span) < ANSWERED * offered)
    told.push(`less than ${ANSWERED} of the requests were answered in the same time`);
  if (moved !== undefined && moved.copies > MOVES * moved.ideal)
    told.push(`more than ${MOVES} of the ideal number of slots moved`);
  if (received !== undefined && received.added > MOVES * received.due)
    told.push(`more than ${MOVES} of the ideal number of keys moved`);
  if (keys !== undefined && unevenness(keys) > EVEN)
    told.push(`keys are spread worse than within ${100 * EVEN} %`);
  const at = offered === null ? '' : ` (${whole(offered)} requests/s)`;
  return told.map((text) => `${name}${at}: ${text}`);
}

/** The largest distance from the mean, as a share of it. */
export function unevenness(keys: readonly number[]): number {
  const mean = keys.reduce((all, one) => all + one, 0) / keys.length;
  return Math.max(...keys.map((one) => Math.abs(one - mean))) / mean;
}

/** A line about what clients noticed. */
export function noticed(step: Step): string {
  const { name, offered, span, before, after } = step;
  const share = (atRest: number): string => `${Math.round((100 * perSecond(span)) / atRest)} %`;
  const ms = (of: 'readP99Ms' | 'writeP99Ms'): string =>
    `${span[of].toFixed(0)} ms (${before[of].toFixed(0)})`;
  return row([
    name,
    `${span.seconds.toFixed(0)} s`,
    offered === null ? 'all it can' : whole(offered),
    whole(perSecond(before)),
    after === undefined ? '' : whole(perSecond(after)),
    whole(perSecond(span)),
    share(perSecond(before)),
    after === undefined ? '' : share(Math.min(perSecond(before), perSecond(after))),
    whole(span.worstSecond),
    String(span.failed),
    String(span.stale),
    ms('readP99Ms'),
    ms('writeP99Ms'),
    `${span.slowestMs.toFixed(0)} ms`,
    `${cpu(span)} (${[before, ...(after ? [after] : [])].map(cpu).join(', ')})`,
    verdict(missed(step).length === 0),
  ]);
}

function moved({ name, moved, received, bytes, keys }: Step): string {
  return row([
    name,
    moved === undefined ? '' : `${whole(moved.copies)}, ${(moved.copies / moved.ideal).toFixed(2)}`,
    received === undefined ? '' : `${whole(received.added)}, ${(received.added / received.due).toFixed(2)}`,
    received === undefined ? '' : whole(received.renewed),
    bytes === undefined ? '' : `${(bytes / 1e6).toFixed(1)} MB`,
    keys === undefined ? '' : `${keys.map(whole).join(' ')}, ${(100 * unevenness(keys)).toFixed(1)} %`,
  ]);
}

/** Of nodes and clients together, with all that moves meanwhile. */
function cpu({ cpuSeconds, requests }: Span): string {
  return whole((cpuSeconds * 1e6) / requests);
}
