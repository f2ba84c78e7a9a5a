import { prometheusContentType, Registry } from 'prom-client';

/** One series: what tells it from the others of its name, and its value. */
export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

/**
 * What the node has counted by itself: the library's own counters and histograms would be work for each
 * request.
 */
export interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram' | 'summary';
  /** A histogram's and a summary's have their names' ends with them: `_bucket`, `_sum`, `_count`. */
  readonly samples: readonly (Sample | readonly [...Sample, ending: string])[];
}

export const EXPOSITION_TYPE = prometheusContentType;

/** In Prometheus's text format, without the figures that are not known. */
export function exposition(metrics: readonly Metric[]): Promise<string> {
  const registry = new Registry();
  for (const { name, help, type, samples } of metrics) {
    const values = samples
      .filter(([, value]) => !Number.isNaN(value))
      .map(([labels, value, ending = '']) => ({ labels, value, metricName: name + ending }));
    // A registry asks a metric for no more than this, though its types name the library's classes.
    registry.registerMetric({ name, get: () => ({ name, help, type, values }) } as never);
  }
  return registry.metrics();
}
