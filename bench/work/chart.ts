/** RingKV's rate under one load, as a multiple of a peer's. */
export interface Bar {
  readonly load: string;
  readonly ratio: number;
}

/** A Mermaid bar chart for the results page. The axis ends at the peer's rate, unless RingKV is faster. */
export function ratioChart(peer: string, bars: readonly Bar[]): string {
  const percents = bars.map(({ ratio }) => Math.round(100 * ratio));
  return [
    '```mermaid',
    'xychart-beta horizontal',
    `    x-axis [${bars.map(({ load }) => `"${load.replaceAll('`', '')}"`).join(', ')}]`,
    `    y-axis "percent of the rate of ${peer}" 0 --> ${Math.max(100, ...percents)}`,
    `    bar [${percents.join(', ')}]`,
    '```',
  ].join('\n');
}
