import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';

/** Returns the bytes that JavaScript uses in its heap and in buffers outside the heap. */
export function usedMemory(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}

/** Returns one line for each space of V8's heap, with its size and used bytes. */
export function heapSpaces(): string {
  return getHeapSpaceStatistics()
    .map((space) => `${space.space_name}: size=${space.space_size} used=${space.space_used_size}\n`)
    .join('');
}
