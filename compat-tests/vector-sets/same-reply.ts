// When two replies to a command on a vector set count as the same.
import { type Reply, sameTree } from '../differential/reply-tree.js';
import { BINARY } from './commands.js';

/** Redis sums a distance in the order that its processor's vector instructions have. */
const SCORE_ROUNDING = 1e-6;
/** The fields of VINFO that describe Redis's graph. */
const OF_THE_GRAPH = ['max-level', 'vset-uid', 'hnsw-max-node-uid'];

/** A map that has passed through a script has lost its order. */
export function areSame(argv: readonly string[], ours: Reply, theirs: Reply, isOfScript: boolean): boolean {
  if (sameTree(ours, theirs)) return true;
  if (ours.type !== theirs.type || ours.type === '-' || ours.text === '-1' || theirs.text === '-1')
    return false;
  const isUnordered = (isOfScript && ours.type === '%') || (argv[0] === 'VSIM' && argv[1] === BINARY);
  const [a, b] = [ours, theirs].map((reply) => (isUnordered ? byName(argv, reply) : reply.elements));
  switch (argv[0]) {
    case 'VSIM':
      return areClose(a, b, SCORE_ROUNDING);
    case 'VEMB':
      // A double may have two shortest texts.
      return areClose(a, b, 0);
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

function areClose(ours: readonly Reply[], theirs: readonly Reply[], rounding: number): boolean {
  const isClose = (a: Reply, b: Reply): boolean => {
    const areFractions = /[.e]/.test(a.text + b.text);
    const isSame =
      a.text === b.text || (areFractions && Math.abs(Number(a.text) - Number(b.text)) <= rounding);
    return a.type === b.type && isSame && areClose(a.elements, b.elements, rounding);
  };
  return ours.length === theirs.length && ours.every((one, i) => isClose(one, theirs[i]));
}

function byName(argv: readonly string[], { type, elements }: Reply): Reply[] {
  const width =
    type === '%' ? 2 : 1 + ['WITHSCORES', 'withattribs'].filter((one) => argv.includes(one)).length;
  const rows = Array.from({ length: elements.length / width }, (_, i) =>
    elements.slice(i * width, (i + 1) * width),
  );
  return rows.sort(([a], [b]) => (a.text < b.text ? -1 : 1)).flat();
}
