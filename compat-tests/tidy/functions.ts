import { parseAst } from 'rolldown/parseAst';
import type { SourceFile } from './sources.js';

const MAX_LINES = 80;

/**
 * Its functions that are too long, as `path:line`. Biome has such a rule, which leaves some lines of inner
 * functions out.
 */
export function longFunctions({ path, text }: SourceFile): string[] {
  const lines = (from: number, to: number): number => text.slice(from, to).split('\n').length;
  const within = (node: unknown): string[] => {
    if (typeof node !== 'object' || node === null) return [];
    const { type, start, end } = node as { type?: string; start: number; end: number };
    if (type !== undefined && lines(start, end) <= MAX_LINES) return [];
    return type?.includes('Function') ? [`${path}:${lines(0, start)}`] : Object.values(node).flatMap(within);
  };
  return lines(0, text.length) <= MAX_LINES ? [] : within(parseAst(text, { lang: 'ts' }, path));
}
