/** Node.js 20 has resizable buffers, but ES2023 does not declare them. */
const Resizable = ArrayBuffer as unknown as new (
  bytes: number,
  options: { maxByteLength: number },
) => ArrayBuffer & { resize(bytes: number): void };

/**
 * The buffer of one long argument. It grows in place, and `free` returns it to the operating system. An
 * ordinary buffer would be copied as it grows, and would stay in memory until a garbage collection.
 */
export class LongTokenMemory {
  private readonly memory: InstanceType<typeof Resizable>;

  constructor(mostBytes: number) {
    this.memory = new Resizable(0, { maxByteLength: mostBytes });
  }

  /** Grows the buffer to `bytes`, keeping its contents, and returns a view of all of it. */
  growTo(bytes: number): Buffer {
    this.memory.resize(bytes);
    return Buffer.from(this.memory, 0, bytes);
  }

  free(): void {
    this.memory.resize(0);
  }
}
