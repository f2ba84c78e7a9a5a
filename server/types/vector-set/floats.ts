// Floats of four bytes, little-endian, as clients send them and as they are stored.

export function floatsOf(bytes: string): Float32Array {
  const floats = new Float32Array(bytes.length / 4);
  Buffer.from(floats.buffer).latin1Write(bytes);
  return floats;
}

export function bytesOf(values: Float32Array | Int8Array | Uint8Array): string {
  return Buffer.from(values.buffer, values.byteOffset, values.byteLength).latin1Slice();
}
