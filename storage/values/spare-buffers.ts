/** Buffers from `LEAST_BYTES` to `MOST_BYTES` are pooled. Their sizes are powers of two. */
const LEAST_BYTES = 256 * 1024;
const MOST_BYTES = 8 << 20;
const MOST_OF_A_SIZE = 8;

/**
 * The pool of free buffers, by size. V8 runs a full garbage collection for every 64 MB of new buffers, which
 * would take half the time of writing long values. The references are weak, so an idle node keeps no buffers.
 */
const spare = new Map<number, WeakRef<Buffer>[]>();

/** Returns an uninitialised buffer of at least this length. It shares its memory with no other buffer. */
export function takeBuffer(bytes: number): Buffer {
  if (bytes < LEAST_BYTES || bytes > MOST_BYTES) return Buffer.allocUnsafeSlow(bytes);
  const size = 1 << (32 - Math.clz32(bytes - 1));
  return spare.get(size)?.pop()?.deref() ?? Buffer.allocUnsafeSlow(size);
}

/** Returns a buffer from `takeBuffer` to the pool. The caller must not use it afterwards. */
export function giveBuffer(buffer: Buffer): void {
  const { length } = buffer;
  if (length < LEAST_BYTES || length > MOST_BYTES) return;
  const list = spare.get(length) ?? [];
  if (list.push(new WeakRef(buffer)) > MOST_OF_A_SIZE) list.shift();
  spare.set(length, list);
}
