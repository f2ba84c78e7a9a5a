/**
 * Returns the array if it has at least `length` elements, or else a longer copy padded with zeros. By default
 * the size at least doubles, so that adding peers one by one does not copy the array each time.
 */
export function grown<T extends Uint8Array | Uint16Array | Uint32Array | Int32Array | Float64Array>(
  array: T,
  length: number,
  grownLength?: number,
): T {
  if (array.length >= length) return array;
  const longer = new (array.constructor as new (length: number) => T)(
    grownLength ?? Math.max(length, 2 * array.length),
  );
  longer.set(array);
  return longer;
}
