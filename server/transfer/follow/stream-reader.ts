import { redisSlotOf } from '../../../cluster/ring/index.js';
import { type Argv, type LogWrites, type Write, withMappedExpiry } from '../import/index.js';
import type { LoggedCommand } from '../rdb/index.js';
import { HELLO_CHANNEL } from './sentinels.js';
import { CannotApply, NewCopyNeeded } from './stops.js';

/** They change nothing that RingKV keeps. */
const WITHOUT_EFFECT: ReadonlySet<string> = new Set(['ping', 'replconf', 'pfdebug']);
const MESSAGES: ReadonlySet<string> = new Set(['publish', 'spublish']);
/** They move or drop whole slots. */
const OF_RESHARDING: ReadonlySet<string> = new Set(['cluster', 'trimslots', 'sflush']);
const RESHARDING = 'slots are moving in the source';

export interface StreamWrite extends Write {
  /** The offset behind it. The parts of a command that was cut have fractions just below that. */
  readonly end: number;
}

/** A command or a transaction of the source. The stream can be taken up behind each. */
export interface Unit {
  readonly writes: StreamWrite[];
  /** What it has published. */
  readonly messages: Argv[];
  readonly end: number;
  /** The database that is selected behind it. */
  readonly db: number;
}

/** Turns the commands of a replication stream into what the target is sent. */
export class StreamReader {
  private writes: StreamWrite[] = [];
  private messages: Argv[] = [];
  private isInTransaction = false;

  constructor(
    private readonly log: LogWrites,
    /** Those of the shard, if the source is a cluster. */
    private readonly slots: Uint8Array | undefined,
    /** When the byte before this offset came, Unix ms. */
    private readonly arrivalOf: (offset: number) => number,
  ) {}

  /** The units that end among these commands. */
  unitsOf(commands: readonly LoggedCommand[]): readonly Unit[] {
    const units: Unit[] = [];
    for (const { argv, end } of commands) {
      const name = argv[0].toLowerCase();
      if (name === 'multi' || name === 'exec') this.isInTransaction = name === 'multi';
      else if (MESSAGES.has(name)) {
        if (argv[1] !== HELLO_CHANNEL) this.messages.push(argv);
      } else if (!WITHOUT_EFFECT.has(name)) this.add(name, argv, end);
      if (this.isInTransaction) continue;
      units.push({ writes: this.writes, messages: this.messages, end, db: this.log.db });
      [this.writes, this.messages] = [[], []];
    }
    return units;
  }

  private add(name: string, argv: Argv, end: number): void {
    const { slots } = this;
    if (OF_RESHARDING.has(name)) throw new NewCopyNeeded(RESHARDING);
    // Redis 6.2 sends expiries as its clients have written them. They count from their arrival, as on its
    // replicas.
    const arrival = (): number => this.arrivalOf(end);
    const found = this.log.translate(withMappedExpiry(name, argv, (time) => time, arrival));
    if (typeof found === 'string') throw new CannotApply(`${name.slice(0, 64).toUpperCase()}: ${found}`);
    // MIGRATE is a RESTORE in one stream and a DEL in another, and nothing tells their order.
    if (slots !== undefined && found.keys.some(({ key }) => slots[redisSlotOf(key)] === 0))
      throw new NewCopyNeeded(RESHARDING);
    const { length } = found.writes;
    for (const [i, write] of found.writes.entries())
      this.writes.push({ ...write, end: end - 1 + (i + 1) / length });
  }
}
