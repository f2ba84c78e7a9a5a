// Bundles a program so that RingKV's code counts its own work. No list of places can go stale: every function
// and every loop counts.
import { readFileSync, symlinkSync } from 'node:fs';
import { isAbsolute, join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import { parseAst } from 'rolldown/parseAst';

/** The engine in memory stands in for RocksDB, whose rows are counted instead. */
const COUNTED = /^(server|cluster|storage)\/(?!engine\/engine-memory)/;
const LOOP = /^(For|ForIn|ForOf|While|DoWhile)Statement$/;
/** Built-in methods that walk or copy as much as they return. Some return that length instead. */
const COPYING =
  /^(slice|splice|concat|from|join|sort|reverse|to(Sorted|Spliced|Reversed)|with|copy|alloc|latin1(Slice|Write))$/;

/** What the bundle counts, by place. It is the global `tally`. */
export interface Tally {
  /** `file:line` of each place. */
  readonly places: readonly string[];
  /** Calls of functions, and turns of loops. */
  readonly steps: Float64Array;
  /** Bytes and elements that built-in methods and spreads have copied. */
  readonly copied: Float64Array;
}

interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly name?: string;
  readonly body?: SyntaxNode;
  readonly argument?: SyntaxNode;
  readonly callee?: { readonly property?: SyntaxNode };
}

/** A slice of a string shares its bytes, so it copies nothing. */
const prelude = (places: readonly string[]): string => `
const $steps = new Float64Array(${places.length}), $copied = new Float64Array(${places.length});
globalThis.tally = { places: ${JSON.stringify(places)}, steps: $steps, copied: $copied };
function $copy(place, isSlice, result) {
  if (typeof result === 'number') $copied[place] += result;
  else if (result instanceof Map || result instanceof Set) $copied[place] += result.size;
  else if (typeof result === 'string' ? !isSlice : Array.isArray(result) || ArrayBuffer.isView(result))
    $copied[place] += result.length;
  return result;
}`;

/** Returns the source with its counters, whose places it appends to `places`. */
function withCounters(file: string, source: string, places: string[]): string {
  const insertions: (readonly [at: number, text: string])[] = [];
  const lineEnds = Array.from(source.matchAll(/\n/g), ({ index }) => index);
  const placeOf = ({ start }: SyntaxNode): number =>
    places.push(`${file}:${lineEnds.findIndex((end) => end >= start) + 1}`) - 1;
  const around = new Map<SyntaxNode, readonly [string, string][]>();
  const wrap = (node: SyntaxNode, before: string, after: string): void =>
    void around.set(node, [...(around.get(node) ?? []), [before, after]]);
  const visit = (node: SyntaxNode, isInChain: boolean): void => {
    const { type, body, argument } = node;
    const method = node.callee?.property?.name ?? '';
    if (LOOP.test(type)) wrap(body!, `{$steps[${placeOf(node)}]++;`, '}');
    else if (body && /Function(Expression|Declaration)$/.test(type)) {
      const count = `$steps[${placeOf(node)}]++`;
      if (body.type === 'BlockStatement') insertions.push([body.start + 1, `${count};`]);
      else wrap(body, `(${count},`, ')');
    } else if (type === 'SpreadElement') wrap(argument!, `$copy(${placeOf(node)},false,`, ')');
    // A call around a part of `a?.b().c` would end the chain.
    else if (type === 'CallExpression' && COPYING.test(method) && !isInChain)
      wrap(node, `$copy(${placeOf(node)},${method === 'slice'},`, ')');
    const wraps = around.get(node) ?? [];
    for (const [before] of wraps) insertions.push([node.start, before]);
    for (const child of Object.values(node).flat())
      if (child?.type !== undefined) visit(child, isInChain || type === 'ChainExpression');
    for (const [, after] of wraps.toReversed()) insertions.push([node.end, after]);
  };
  visit(parseAst(source, { lang: 'ts' }) as unknown as SyntaxNode, false);
  insertions.sort(([a], [b]) => a - b);
  const pieces = insertions.map(([at, text], i) => source.slice(insertions[i - 1]?.[0] ?? 0, at) + text);
  return pieces.join('') + source.slice(insertions.at(-1)?.[0] ?? 0);
}

/** Writes the bundle of the TypeScript program `entry` into the folder, and returns its path. */
export async function buildCounting(entry: string, folder: string): Promise<string> {
  const places: string[] = [];
  const file = join(folder, 'counting.mjs');
  const load = (path: string): string | null => {
    if (!isAbsolute(path)) return null;
    const name = relative('.', path);
    const source = readFileSync(path, 'utf8').replaceAll('import.meta.url', `'${pathToFileURL(path)}'`);
    return COUNTED.test(name) ? withCounters(name, source, places) : source;
  };
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  await build({
    input: resolve(entry),
    platform: 'node',
    external: (name) => !name.startsWith('.') && !isAbsolute(name),
    checks: { pluginTimings: false },
    plugins: [{ name: 'counters', load }],
    output: { file, codeSplitting: false, banner: () => prelude(places) },
  });
  return file;
}
