import { head, row } from '../report.js';
import type { Outcome } from './campaign.js';
import { kindOf, type Service } from './service.js';

const HEAD = [
  'fault',
  'clients of',
  'acknowledged writes',
  'lost',
  'errors',
  'without service',
  'slowest request',
  'stale reads',
];

/** The table as Markdown: a line per fault and cohort of clients. */
export function table(outcomes: readonly Outcome[]): string {
  const lines = outcomes.flatMap(({ fault, seconds, services, verdict }) => {
    const lost = verdict.lost.length + verdict.untrue.length;
    return services.map((service, i) =>
      i === 0 ? line(`${fault.title}, ${seconds} s`, String(lost), service) : line('', '', service),
    );
  });
  return [head(HEAD), ...lines].join('\n');
}

/** What the table leaves out: how the cluster recovered, and the text of each error. */
export function details({ fault, services, verdict, slowestBeforeMs, calmAfterMs }: Outcome): string[] {
  return [
    `  slowest request before: ${duration(slowestBeforeMs)}; calm after ${duration(calmAfterMs)}`,
    `  keys that differed: ${verdict.differed}; after ${verdict.repairedBy}: ${verdict.differing.length}`,
    ...services.flatMap(({ cohort, errors }) =>
      [...errors].map(([text, count]) => `  ${fault.name}, ${cohort.name}: ${count} x ${text}`),
    ),
  ];
}

/** Everything that must not happen, in words; empty when it did not. */
export function failures({ fault, services, verdict }: Outcome): string[] {
  const { lost, untrue, differing } = verdict;
  return [
    ...some(`${fault.name}: lost`, lost),
    ...some(`${fault.name}: said not to be applied, but read`, untrue),
    ...some(`${fault.name}: replicas differ after the repair`, differing),
    ...services.flatMap((service) => [
      ...some(`${fault.name}: undocumented error of ${service.cohort.name}`, [...service.undocumented]),
      ...(service.untrue > 0
        ? [`${fault.name}: ${service.untrue} reads of what was said not to be applied`]
        : []),
    ]),
  ];
}

function line(title: string, lost: string, service: Service): string {
  return row([
    title,
    service.cohort.name,
    service.acknowledged.toLocaleString('en'),
    lost,
    errors(service),
    duration(service.longestGapMs),
    duration(service.slowestMs),
    String(service.stale),
  ]);
}

function errors(service: Service): string {
  if (service.errors.size === 0) return 'none';
  const requests = service.acknowledged + service.read + service.failed;
  const share = ((100 * service.failed) / requests).toFixed(1);
  const kinds = new Map<string, number>();
  for (const [text, count] of service.errors) kinds.set(kindOf(text), (kinds.get(kindOf(text)) ?? 0) + count);
  return `${[...kinds].map(([kind, count]) => `${count} ${kind}`).join(', ')} (${share} %)`;
}

function duration(ms: number): string {
  return ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

function some(what: string, examples: readonly string[]): string[] {
  if (examples.length === 0) return [];
  return [`${what}: ${examples.length}`, ...examples.slice(0, 5).map((example) => `  ${example}`)];
}
