import { RingControl } from '../../../cluster/rebalance/ring-control.js';
import { SummaryJournal } from '../../../storage/indexes/summary-journal.js';
import { SummaryRowWriter } from '../../../storage/indexes/summary-rows.js';
import { inScene, type Mutant, replace } from '../mutants/mutant.js';
import { crashedSummaries } from './crashed-summaries.js';
import { Growth } from './growth.js';

const without = (name: string, mistake: string, prototype: object, method: string): Mutant =>
  inScene(
    `summary journal: ${name}`,
    mistake,
    (seed) => crashedSummaries(seed),
    () => replace(prototype, method, () => () => {}),
  );

export const growthMutants: readonly Mutant[] = [
  without('no flush', 'a flushed database keeps its leaves', SummaryJournal.prototype, 'cleared'),
  without(
    'unwritten tombstone',
    'a tombstone counts though its row was deleted',
    SummaryJournal.prototype,
    'vanishes',
  ),
  without('no copies', 'a lap has only the leaves that changed', SummaryJournal.prototype, 'copySlot'),
  without('no totals', 'bytes and expiries are not logged', SummaryRowWriter.prototype, 'totals'),
  inScene(
    'growth: promises dropped',
    'a cluster shards itself as an operator would',
    (seed) => new Growth(seed).violations,
    () =>
      replace<RingControl, unknown[], void>(
        RingControl.prototype,
        'regroup',
        (original) =>
          function (unsharded, done) {
            original.call(this, unsharded, done);
          },
      ),
  ),
];
