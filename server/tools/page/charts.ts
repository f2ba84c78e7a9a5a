import { h, type JSX } from 'preact';
import type { WorkView } from './cluster-view.js';
import type { Look } from './live.js';
import { count, ms, time } from './words.js';

const WIDTH = 600;
const HEIGHT = 120;
/**
 * The shortest and the longest time span of a chart. A newly opened page starts with the shortest, so that
 * its chart does not look empty.
 */
const SPAN_MS = [30_000, 120_000] as const;

interface Chart {
  readonly title: string;
  readonly value: (work: WorkView) => number;
  readonly text: (value: number) => string;
  /** The minimum for the top of the y axis, so that a quiet cluster shows a flat line. */
  readonly least: number;
}

const CHARTS: readonly Chart[] = [
  { title: 'Requests a second', value: ({ perSecond }) => perSecond, text: count, least: 10 },
  { title: 'Latency, p99', value: ({ p99 }) => p99, text: ms, least: 1 },
];

/** Draws the charts of request rate and p99 latency for up to the last two minutes. */
export function charts(looks: readonly Look[]): JSX.Element[] {
  return CHARTS.map((chart) => drawn(chart, looks));
}

function drawn({ title, value, text, least }: Chart, looks: readonly Look[]): JSX.Element {
  const last = looks.at(-1)!;
  const span = Math.min(SPAN_MS[1], Math.max(SPAN_MS[0], last.time - looks[0].time));
  const top = niceTop(Math.max(least, ...looks.flatMap(({ read, write }) => [value(read), value(write)])));
  const line = (kind: 'read' | 'write'): string =>
    looks
      .map((look, i) => {
        const x = WIDTH - ((last.time - look.time) / span) * WIDTH;
        const y = HEIGHT - (value(look[kind]) / top) * HEIGHT;
        return `${i === 0 ? 'M' : 'L'}${x.toFixed(1)} ${y.toFixed(1)}`;
      })
      .join('');
  const now = (['read', 'write'] as const).map((kind) => [kind, text(value(last[kind]))] as const);
  return h('figure', { class: 'chart' }, [
    h('figcaption', {}, [
      h('h2', {}, title),
      ...now.map(([kind, shown]) => h('p', { class: kind }, [h('b', {}, shown), ` ${kind}s`])),
    ]),
    h('div', { class: 'plot' }, [
      h('span', { class: 'top' }, text(top)),
      h(
        'svg',
        {
          viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
          preserveAspectRatio: 'none',
          role: 'img',
          'aria-label': `${title}: ${now.map(([kind, shown]) => `${kind}s ${shown}`).join(', ')}`,
        },
        (['write', 'read'] as const).map((kind) => h('path', { class: kind, d: line(kind) })),
      ),
    ]),
    h('div', { class: 'times', 'aria-hidden': true }, [
      h('span', {}, `${time(Math.round(span / 1000))} ago`),
      h('span', {}, 'now'),
    ]),
  ]);
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function niceTop(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5].find((step) => step * power >= value) ?? 10) * power;
}
