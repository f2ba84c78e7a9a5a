import type { NamedElements } from '../../../storage/values/index.js';
import { SeriesDraft } from './draft.js';
import type { Label, Links, Options } from './layout.js';
import type { OpenBuckets } from './open-bucket.js';
import type { Samples } from './samples.js';

/** All of a series except its samples. */
export interface Description {
  readonly options: Options;
  readonly labels: readonly Label[];
  readonly links: Links;
  readonly openBuckets: OpenBuckets;
}

/** Builds the elements of a series from samples with rising times. No rule runs. */
export function builtSeries(description: Description, batches: Iterable<Samples>): NamedElements {
  const draft = SeriesDraft.create(description.options, description.labels);
  draft.setLinks(description.links, description.openBuckets);
  for (const { times, values } of batches)
    for (let i = 0; i < times.length; i++) draft.append(times[i], values[i]);
  return draft.finished();
}
