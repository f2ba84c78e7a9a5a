import type { Header } from '../layout.js';
import { project } from '../projection.js';
import { quantize } from '../quantization.js';
import { VectorSet } from '../vector-set.js';
import { noteInput } from './recent-inputs.js';

export function emptySet(header: Partial<Header> = {}): VectorSet {
  return VectorSet.create({ quantization: 'int8', dimensions: 8, inputDimensions: 0, links: 16, ...header });
}

/** Adds a member as VADD does. The same seed gives the same vector. */
export function add(set: VectorSet, name: string, seed: number): VectorSet {
  const { quantization, dimensions, inputDimensions } = set.header;
  const input = new Float32Array(inputDimensions || dimensions).map((_, i) =>
    Math.sin((seed + 1) * (i + 1) ** 2),
  );
  if (inputDimensions > 0) noteInput(set, input);
  set.setVector(name, quantize(inputDimensions > 0 ? project(set, input) : input, quantization));
  return set;
}

export function setOf(count: number, header: Partial<Header> = {}, seedOf = (i: number) => i): VectorSet {
  const set = emptySet(header);
  for (let i = 0; i < count; i++) add(set, String(i).padStart(5, '0'), seedOf(i));
  return set;
}
