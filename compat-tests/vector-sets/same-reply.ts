// When two replies to a command on a vector set count as the same.
import { type Reply, sameTree } from '../differential/reply-tree.js';
import { BINARY } from './commands.js';

/** Redis sums a distance in the order that its processor's vector instructions have. */
const SCORE_ROUNDING = 1e-6;
/** The fields of VINFO that describe Redis's graph. */
const OF_THE_GRAPH = ['max-level', 'vset-uid', 'hnsw-max-node-uid'];

export function areSame(argv: readonly string[], ours: Reply, theirs: Reply): boolean {
  if (sameTree(ours, theirs)) return true;
  if (ours.type !== theirs.type || ours.type === '-' || ours.text === '-1' || theirs.text === '-1') return false;
  const [a, b] = [ours.elements, theirs.elements];
  switch (argv[0]) {
    case 'VSIM':
      return argv[1] === BINARY ? areClose(byName(argv, ours), byName(argv, theirs)) : areClose(a, b);
    case 'VINFO':
      return (
        a.length === b.length &&
        a.every((one, i) => (OF_THE_GRAPH.includes(b[i - 1]?.text) ? one.type === ':' : sameTree(one, b[i])))
      );
    case 'VLINKS':
      return a.length > 0 && a.every(({ type }) => type === b[0]?.type);
    case 'VRANDMEMBER': {
      const isDistinct = Number(argv[2]) < 0 || new Set(a.map(({ text }) => text)).size === a.length;
      return a.length === b.length && isDistinct;
    }
    default:
      return false;
  }
}

function areClose(ours: readonly Reply[], theirs: readonly Reply[]): boolean {
  const isClose = (a: Reply, b: Reply): boolean =>
    a.type === b.type &&
    (a.text === b.text || (`${a.text}${b.text}`.match(/[.e]/) !== null && Math.abs(Number(a.text) - Number(b.text)) <= SCORE_ROUNDING)) &&
    areClose(a.elements, b.elements);
  return ours.length === theirs.length && ours.every((one, i) => isClose(one, theirs[i]));
}

function byName(argv: readonly string[], { type, elements }: Reply): Reply[] {
  const width = type === '%' ? 2 : 1 + ['WITHSCORES', 'withattribs'].filter((one) => argv.includes(one)).length;
  const rows = Array.from({ length: elements.length / width }, (_, i) => elements.slice(i * width, (i + 1) * width));
  return rows.sort(([a], [b]) => (a.text < b.text ? -1 : 1)).flat();
}
