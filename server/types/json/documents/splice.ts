import { type Budget, MAX_JSON_DEPTH } from './limits.js';
import { printJson } from './print.js';
import { endOfChild, endOfString } from './stored-text.js';
import { isContainer, type JsonContainer, type JsonValue, sizeOf } from './value.js';

/** The bytes from `start` up to `end` give way to `text`. */
interface Splice {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

interface Children {
  /** Arrays have no names. */
  readonly names: readonly string[] | undefined;
  readonly values: readonly JsonValue[];
}

/**
 * Returns the change that turns the canonical `text` of `old` into that of `next`. The trees share what an
 * edit has left alone. Skipping the text of those parts is many times quicker than printing them.
 */
export function spliceOf(text: string, old: JsonValue, next: JsonValue, budget: Budget): Splice {
  let start = 0;
  for (let maxDepth = MAX_JSON_DEPTH; ; maxDepth--) {
    if (!hasChildren(old) || !hasChildren(next) || Array.isArray(old) !== Array.isArray(next))
      return { start, end: endOfChild(text, start), text: printJson(next, { budget, maxDepth }) };
    const [before, after] = [childrenOf(old), childrenOf(next)];
    const { head, tail } = commonEnds(before, after);
    const removed = before.values.length - head - tail;
    const added = after.values.length - head - tail;
    // Each child lies between two delimiters, which are commas or the container's brackets.
    const left = delimiterAfter(text, start, head);
    if (removed === 1 && added === 1 && before.names?.[head] === after.names?.[head]) {
      start = (before.names === undefined ? left : endOfString(text, left + 1)) + 1;
      [old, next] = [before.values[head], after.values[head]];
      continue;
    }
    const part = printJson(partOf(after, head, added), { budget, maxDepth });
    const [open, close] = [head === 0 ? part[0] : ',', tail === 0 ? part[part.length - 1] : ','];
    const between = added > 0 ? open + part.slice(1, -1) + close : head === 0 ? open : close;
    return { start: left, end: delimiterAfter(text, left, removed) + 1, text: between };
  }
}

function hasChildren(value: JsonValue): value is JsonContainer {
  return isContainer(value) && sizeOf(value) > 0;
}

function childrenOf(container: JsonContainer): Children {
  if (Array.isArray(container)) return { names: undefined, values: container };
  return { names: [...container.keys()], values: [...container.values()] };
}

/** Counts the children at each end that have not changed. */
function commonEnds(a: Children, b: Children): { head: number; tail: number } {
  const isKept = (i: number, k: number): boolean =>
    a.values[i] === b.values[k] && a.names?.[i] === b.names?.[k];
  const most = Math.min(a.values.length, b.values.length);
  let head = 0;
  while (head < most && isKept(head, head)) head++;
  let tail = 0;
  while (head + tail < most && isKept(a.values.length - 1 - tail, b.values.length - 1 - tail)) tail++;
  return { head, tail };
}

function delimiterAfter(text: string, delimiter: number, children: number): number {
  for (let i = 0; i < children; i++) delimiter = endOfChild(text, delimiter + 1);
  return delimiter;
}

function partOf({ names, values }: Children, start: number, count: number): JsonContainer {
  const part = values.slice(start, start + count);
  return names === undefined ? part : new Map(part.map((value, i) => [names[start + i], value]));
}
