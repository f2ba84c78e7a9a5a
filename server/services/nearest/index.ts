export { CodeTable } from './code-table.js';
export type { PackedVector } from './encoder.js';
export { effortOf, type Measure, Nearest, SCANNING } from './nearest.js';
export type { Metric } from './probe.js';
export { VectorMemory } from './vector-memory.js';
