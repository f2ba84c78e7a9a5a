import type { Element, LargeElements, Place, WriterTable } from '../../../storage/values/index.js';
import type { FrameReader, FrameWriter } from '../../rpc/index.js';

/** A part of a large collection, from its first element up to that of the next part, and two sums over what is in it. */
export interface Part {
  readonly first: string;
  readonly a: number;
  readonly b: number;
}

/** With more parts the outline grows, with fewer what has to be sent of each: so many for each root of the number of elements. */
const PARTS = 1 / 4;
const MOST_PARTS = 0xffff;
/** So many elements are rather sent than looked at more closely: they take less than the way to the other node and back, and its answer. */
const FEW_ELEMENTS = 1000;
/** Parts that hold fewer are as small as they get, about. */
const FINE_PART = 128;

/** What a node has of a large collection, in short: so another one finds out which parts of its own differ. */
export function outlineOf(elements: LargeElements, writers: WriterTable): Part[] {
  const root = Math.sqrt(elements.size);
  const cuts = elements.tree.cuts(Math.ceil(root * PARTS));
  // The first level of the tree that has enough may have a hundred times as many. Fewer serve where they are so large that finer ones follow.
  const every = root > 2 * FINE_PART ? Math.max(1, Math.floor(cuts.length / root)) : 1;
  return partsAt(
    elements,
    cuts.filter((_, i) => i % every === 0),
    writers,
  );
}

/** The same with smaller parts in the place of those that differ. */
export function finerOutline(
  elements: LargeElements,
  outline: readonly Part[],
  parts: readonly number[],
  writers: WriterTable,
): Part[] {
  const differing = new Set(parts);
  const cuts = outline.map(({ first }) => elements.placeOf(first));
  const finer = cuts.flatMap((cut, i) =>
    differing.has(i) ? [cut, ...elements.tree.leavesIn(...boundsOf(elements, cuts, i))] : [cut],
  );
  return partsAt(elements, finer, writers);
}

function partsAt(elements: LargeElements, all: readonly Place[], writers: WriterTable): Part[] {
  const cuts = all.slice(0, MOST_PARTS);
  return cuts.map(({ name }, i) => {
    const [a, b] = elements.signature(...boundsOf(elements, cuts, i), writers);
    return { first: name, a, b };
  });
}

/** Whether so much lies in these parts of ours that smaller ones are worth asking for. */
export function areCoarse(
  elements: LargeElements,
  outline: readonly Part[],
  parts: readonly number[],
): boolean {
  const cuts = outline.map(({ first }) => elements.placeOf(first));
  const sizes = parts.map((part) => boundsOf(elements, cuts, part)).map(([start, end]) => end - start);
  const all = sizes.reduce((sum, size) => sum + size, 0);
  return all > FEW_ELEMENTS && all > FINE_PART * parts.length;
}

/** The numbers of the parts that are others here. */
export function differingParts(
  elements: LargeElements,
  outline: readonly Part[],
  writers: WriterTable,
): number[] {
  const cuts = outline.map(({ first }) => elements.placeOf(first));
  return [...outline.keys()].filter((i) => {
    const [a, b] = elements.signature(...boundsOf(elements, cuts, i), writers);
    return a !== outline[i].a || b !== outline[i].b;
  });
}

/** The elements that are here in these parts. */
export function elementsIn(
  elements: LargeElements,
  outline: readonly Part[],
  parts: readonly number[],
): Element[] {
  const cuts = outline.map(({ first }) => elements.placeOf(first));
  return parts.flatMap((part) => elements.tree.slice(...boundsOf(elements, cuts, part)));
}

export function writeOutline(out: FrameWriter, outline: readonly Part[]): void {
  out.u16(outline.length);
  for (const { first, a, b } of outline) {
    out.latin1(first);
    out.u32(a);
    out.u32(b);
  }
}

export function readOutline(body: FrameReader): Part[] {
  const outline: Part[] = [];
  for (let left = body.u16(); left > 0 && body.ok; left--)
    outline.push({ first: body.latin1(), a: body.u32(), b: body.u32() });
  return outline;
}

/** Numbers of parts. */
export function writeParts(out: FrameWriter, parts: readonly number[]): void {
  out.u16(parts.length);
  for (const part of parts) out.u16(part);
}

export function readParts(body: FrameReader): number[] {
  const parts: number[] = [];
  for (let left = body.u16(); left > 0 && body.ok; left--) parts.push(body.u16());
  return parts;
}

/** What lies before the first part belongs to it, and what lies behind the last one to that. */
function boundsOf(
  { tree }: LargeElements,
  cuts: readonly Place[],
  part: number,
): [start: number, end: number] {
  const start = part === 0 ? 0 : tree.countBefore(cuts[part]);
  return [start, part === cuts.length - 1 ? tree.size : tree.countBefore(cuts[part + 1])];
}
