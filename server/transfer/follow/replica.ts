import { setTimeout as wait } from 'node:timers/promises';
import { Unreachable } from '../../cli/operator/index.js';
import { Spool } from '../import/index.js';
import { type Granted, PsyncLink, type StreamPlace } from './psync.js';
import type { Shard, Source } from './source.js';
import { nameOf } from './source-address.js';
import { NewCopyNeeded } from './stops.js';

const ACKNOWLEDGE_EVERY_MS = 1000;
const RECONNECT_AFTER_MS = 250;
/** Bytes that arrive within so many ms share one note of their time. */
const ARRIVAL_MS = 10;

export interface ReplicaWorld {
  readonly source: Source;
  /** Tells the user of a fault that is being mended. */
  notice(text: string): void;
}

/** Plays the replica of one shard: spools its copy and its stream, over as many connections as that takes. */
export class Replica {
  readonly copy = new Spool();
  readonly stream = new Spool();
  /** Known after `open`. */
  start!: Granted;
  /** The source's newest id, which also names all earlier offsets of the stream. */
  id = '';
  isConnected = false;
  private link: PsyncLink | undefined;
  private applied = 0;
  /** Of bytes that are not applied yet: up to which offset they came at which Unix ms. */
  private arrivals: { end: number; readonly atMs: number }[] = [];
  private isClosed = false;

  constructor(
    readonly shard: Shard,
    private readonly world: ReplicaWorld,
  ) {}

  /** The offset up to which the stream is spooled. */
  private get received(): number {
    return this.start.offset + this.stream.length;
  }

  get bytesBehind(): number {
    return this.received - this.applied;
  }

  /** How long the oldest write has waited that the target lacks. */
  get lagMs(): number {
    return this.arrivals.length === 0 ? 0 : Date.now() - this.arrivals[0].atMs;
  }

  /** When the byte before this offset came, Unix ms. */
  arrivalOf(offset: number): number {
    return this.arrivals.find(({ end }) => end >= offset)?.atMs ?? Date.now();
  }

  /**
   * Asks for the stream behind `from`, or for a full copy. It may be called again, until anything is
   * received.
   */
  async open(from: StreamPlace | undefined, isCopyOnly = false): Promise<void> {
    this.start = await this.connect(this.shard).handshake(from, isCopyOnly);
    this.id = this.start.id;
    this.applied = this.start.offset;
  }

  async receiveCopy(): Promise<void> {
    for await (const chunk of this.link!.copy()) this.copy.write(chunk);
    this.copy.end();
  }

  /** In the place of all else: nothing is followed. */
  async receiveOnlyCopy(): Promise<void> {
    await this.open(undefined, true);
    await this.receiveCopy();
    this.link!.close();
  }

  /** Ends only by an error. */
  async receiveStream(): Promise<never> {
    for (;;) {
      const link = this.link!;
      this.isConnected = true;
      // A source that has sent its copy straight to the socket waits for the first one.
      link.acknowledge(this.applied);
      const timer = setInterval(
        () => link.lookForShutdown().then(() => link.acknowledge(this.applied)),
        ACKNOWLEDGE_EVERY_MS,
      );
      try {
        for (;;) this.spool(await link.next());
      } catch (error) {
        this.isConnected = false;
        this.bear(error as Error);
      } finally {
        clearInterval(timer);
      }
      await this.reconnect();
    }
  }

  /**
   * The target has everything before this offset. The source is told at once, which also answers a GETACK, so
   * WAIT counts the target.
   */
  noteApplied(offset: number): void {
    this.applied = offset;
    const first = this.arrivals.findIndex(({ end }) => end > offset);
    this.arrivals = first === -1 ? [] : this.arrivals.slice(first);
    if (this.isConnected) this.link!.acknowledge(offset);
  }

  close(): void {
    this.isClosed = true;
    this.link?.close();
    this.copy.close();
    this.stream.close();
  }

  private spool(bytes: Buffer): void {
    this.stream.write(bytes);
    const [last, atMs] = [this.arrivals.at(-1), Date.now()];
    if (last !== undefined && atMs - last.atMs < ARRIVAL_MS) last.end = this.received;
    else this.arrivals.push({ end: this.received, atMs });
  }

  /** Goes on behind the last spooled byte, at whichever server is the shard's master by then. */
  private async reconnect(): Promise<void> {
    for (;;) {
      try {
        const shard = (await this.world.source.shards()).find(({ name }) => name === this.shard.name);
        if (shard === undefined) throw new NewCopyNeeded('slots have moved in the source');
        const granted = await this.connect(shard).handshake({ id: this.id, offset: this.received }, false);
        if (granted.isFull) throw new NewCopyNeeded(lacksStream(shard));
        this.id = granted.id;
        return;
      } catch (error) {
        this.bear(error as Error);
        await wait(RECONNECT_AFTER_MS);
      }
    }
  }

  private connect({ address }: Shard): PsyncLink {
    if (this.isClosed) throw new Error('the replica is closed');
    this.link?.close();
    this.link = new PsyncLink(address);
    return this.link;
  }

  /** Throws what no new connection mends. */
  private bear(error: Error): void {
    if (this.isClosed || !(error instanceof Unreachable)) throw error;
    this.world.notice(`${error.message}; trying again`);
  }
}

export function lacksStream({ address }: Shard): string {
  return `${nameOf(address)} cannot resume replication where the import stopped (is its repl-backlog-size too small?)`;
}
