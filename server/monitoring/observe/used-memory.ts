import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';

/** What JavaScript holds, in its heap and in buffers outside of it, bytes. */
export function usedMemory(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}

/** A line for each space of the heap. */
export function heapSpaces(): string {
  return getHeapSpaceStatistics()
    .map((space) => `${space.space_name}: size=${space.space_size} used=${space.space_used_size}\n`)
    .join('');
}
