// Bloom filters with RedisBloom's hash, sizes and dumps. README.md describes how they are stored and merged.

export {
  chunkAt,
  chunkWrite,
  dumpHeader,
  filterOfHeader,
  filterPayload,
  savedFilter,
} from './dumps.js';
export { Filter } from './filter.js';
export { firstLayer, itemsIn, optionsFor, type Reservation, scales } from './shape.js';
