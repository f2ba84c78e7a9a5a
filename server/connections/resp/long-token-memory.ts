/** Node.js 20 has resizable buffers, but ES2023 does not declare them. */
const Resizable = ArrayBuffer as unknown as new (
  bytes: number,
  options: { maxByteLength: number },
) => ArrayBuffer & { resize(bytes: number): void };

/**
 * The memory of one long argument. It grows in place, and the operating system gets it back at `free`.
 * Ordinary buffers would be copied as they grow, and would stay in memory until a garbage collection.
 */
export class LongTokenMemory {
  private readonly memory: InstanceType<typeof Resizable>;

  constructor(mostBytes: number) {
    this.memory = new Resizable(0, { maxByteLength: mostBytes });
  }

  /** A view of all its bytes. Those written so far are kept. */
  growTo(bytes: number): Buffer {
    this.memory.resize(bytes);
    return Buffer.from(this.memory, 0, bytes);
  }

  free(): void {
    this.memory.resize(0);
  }
}
