/** With more, a client with many connections would idle while this node works. */
export const BURST = 16;

interface Replier {
  /** Runs the read that has waited for its burst. It may `add` the connection. */
  runRead(): void;
  writeReadyReplies(): void;
}

/**
 * Writes the ready replies of several connections one right after the other. A single reply usually has to
 * wake its reader, which costs the kernel more than a cached read costs this node. Lone reads also run only
 * with their burst: they then share the waits for memory, as those of a pipeline do.
 */
export class Bursts {
  private readers: Replier[] = [];
  private keys: string[] = [];
  private ready: Replier[] = [];
  private lastClient = -1;
  /** Whether the last two chunks came from the same client. It then waits for no burst. */
  isAlone = false;
  private isPlanned = false;

  constructor(
    private readonly defer: (run: () => void) => void,
    private readonly together: (keys: readonly string[], run: () => void) => void,
  ) {}

  heard(clientId: number): void {
    this.isAlone = clientId === this.lastClient;
    this.lastClient = clientId;
  }

  /** The connection's input, which is one read of this key, runs in this turn. */
  addRead(reader: Replier, key: string): void {
    this.keys.push(key);
    this.readers.push(reader);
    this.added();
  }

  /** The replies are written in this turn. */
  add(replier: Replier): void {
    if (this.isAlone) return replier.writeReadyReplies();
    this.ready.push(replier);
    this.added();
  }

  private added(): void {
    if (this.readers.length + this.ready.length >= BURST) return this.write();
    if (this.isPlanned) return;
    this.isPlanned = true;
    this.defer(this.endOfTurn);
  }

  private readonly endOfTurn = (): void => {
    this.runReads();
    this.isPlanned = false;
    this.write();
  };

  /** Call this before any other input runs, so that commands start in the order of their arrival. */
  runReads(): void {
    const { readers, keys } = this;
    if (readers.length === 0) return;
    [this.readers, this.keys] = [[], []];
    this.together(keys, () => {
      for (const reader of readers) reader.runRead();
    });
  }

  write(): void {
    this.runReads();
    const { ready } = this;
    this.ready = [];
    for (const replier of ready) replier.writeReadyReplies();
  }
}
