import { lowerCaseAsciiOnly } from '../../../protocol/formats/index.js';
import type { SeriesLabel } from '../layout.js';
import { failTimeSeries, indexOfKeyword } from '../words.js';

/** Redis's limit. More get an error. */
const MOST_SELECTED = 50;
/** The options that end the names behind SELECTED_LABELS. */
const ENDS = /^(withlabels|aggregation|limit|groupby|reduce|filter|filter_by_value|filter_by_ts|count)$/i;

/** The labels that a reply shows of each series: all of them, or those with these names. */
export type LabelSelection = 'all' | readonly string[];

/**
 * Parses WITHLABELS and SELECTED_LABELS. If `isAligned` is true, the command has the option ALIGN, so that
 * word ends the list of label names.
 */
export function parseLabelSelection(argv: readonly string[], isAligned: boolean): LabelSelection {
  const isAll = indexOfKeyword(argv, 'withlabels', 1) > 0;
  const start = indexOfKeyword(argv, 'selected_labels', 1) + 1;
  if (start === 0) return isAll ? 'all' : [];
  if (isAll) failTimeSeries('cannot accept WITHLABELS and SELECT_LABELS together');
  const words = argv.slice(start, start + MOST_SELECTED + 1);
  const end = words.findIndex((word) => ENDS.test(word) || (isAligned && /^align$/i.test(word)));
  const names = end < 0 ? words : words.slice(0, end);
  if (names.length > MOST_SELECTED) failTimeSeries('reached max size for SELECT_LABELS');
  return names.length > 0 ? names : failTimeSeries('SELECT_LABELS should have at least 1 parameter');
}

/** Unlike in a filter, the case of a selected name does not matter. A missing label has no value. */
export function selectLabels(
  shown: LabelSelection,
  labels: readonly SeriesLabel[],
): readonly (SeriesLabel | [string, undefined])[] {
  if (shown === 'all') return labels;
  return shown.map(
    (name) =>
      labels.find(([own]) => lowerCaseAsciiOnly(own) === lowerCaseAsciiOnly(name)) ?? [name, undefined],
  );
}
