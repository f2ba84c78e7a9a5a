import { parseSync, Visitor } from 'rolldown/utils';

const FUNCTIONS = ['ArrowFunctionExpression', 'FunctionExpression'];

/**
 * Rewrites each `object.property = () => ...` to `object.property = (0, () => ...)`, and moves no line.
 *
 * V8 takes a function that is assigned straight to a property for a method, and allocates it in the old
 * generation. The callback of one request then keeps all that it can reach alive until a full collection, and
 * each minor one copies that. No flag turns this off.
 */
export function withYoungClosures(code: string): string {
  const insertions: (readonly [at: number, text: string])[] = [];
  new Visitor({
    AssignmentExpression({ left, right }): void {
      if (left.type === 'MemberExpression' && FUNCTIONS.includes(right.type))
        insertions.push([right.start, '(0, '], [right.end, ')']);
    },
  }).visit(parseSync('chunk.js', code, { preserveParens: false }).program);
  insertions.sort(([one], [other]) => one - other);
  const pieces = insertions.map(([at, text], i) => code.slice(insertions[i - 1]?.[0] ?? 0, at) + text);
  return pieces.join('') + code.slice(insertions.at(-1)?.[0] ?? 0);
}
