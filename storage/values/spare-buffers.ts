/** Buffers of these sizes are pooled, in powers of two. */
const LEAST_BYTES = 256 * 1024;
const MOST_BYTES = 8 << 20;
const MOST_OF_A_SIZE = 8;

/**
 * V8 collects its whole heap for every 64 MB of new buffers, which took half the time of writing long values. So their buffers are used again.
 * The references are weak: a node at rest keeps none.
 */
const spare = new Map<number, WeakRef<Buffer>[]>();

/** A buffer with memory of its own, any content, and at least this length. */
export function takeBuffer(bytes: number): Buffer {
  if (bytes < LEAST_BYTES || bytes > MOST_BYTES) return Buffer.allocUnsafeSlow(bytes);
  const size = 1 << (32 - Math.clz32(bytes - 1));
  return spare.get(size)?.pop()?.deref() ?? Buffer.allocUnsafeSlow(size);
}

/** Nobody uses this buffer from `takeBuffer` any more. */
export function giveBuffer(buffer: Buffer): void {
  const { length } = buffer;
  if (length < LEAST_BYTES || length > MOST_BYTES) return;
  const list = spare.get(length) ?? [];
  if (list.push(new WeakRef(buffer)) > MOST_OF_A_SIZE) list.shift();
  spare.set(length, list);
}
