import { commandBytes } from '../../cli/operator/index.js';
import { commandTable } from '../../commands/index.js';
import { readCommands } from '../rdb/index.js';
import {
  comparingTrueTimes,
  heldExpiry,
  isHeldInOrder,
  releaseEverywhere,
  releaseNamed,
} from './expiries.js';
import type { WholeKey } from './key-commands.js';
import type { Write } from './replay.js';
import { Spool } from './spool.js';
import type { Argv, Limits, Skip, Target } from './target.js';
import { TargetWriter, type Writer } from './writer.js';

/** Names of so many bytes are kept in memory, each once. Then they go to the disk. */
const NAME_BYTES = 4 << 20;
const KEYS_AT_ONCE = 1000;

/**
 * Writes an AOF with held expiries (`expiries.ts`), and releases them at its end.
 *
 * A walk finds the held keys. In a sharded cluster it asks one replica of each slot, which may lack
 * acknowledged writes. So there the keys that may be held are also noted, and read by name, at a quorum.
 */
export class HoldingWriter implements Writer {
  private readonly writer: Writer;
  private readonly table = commandTable();
  private isHolding = false;
  private isInOrder = true;
  /** By database. */
  private readonly names = new Map<number, Set<string>>();
  private nameBytes = 0;
  private readonly spool = new Spool();

  constructor(
    private readonly target: Target,
    private readonly mostNameBytes = NAME_BYTES,
    skip?: Skip,
  ) {
    this.writer = new TargetWriter(target, skip);
  }

  get limits(): Limits {
    return this.writer.limits;
  }

  /** For the `Loader`, which maps an expiry before it hands over the write. */
  readonly expiry = (expireAt: number): number => {
    this.isHolding = true;
    this.isInOrder &&= isHeldInOrder(expireAt);
    return heldExpiry(expireAt);
  };

  key(key: WholeKey): Promise<void> | undefined {
    if (key.expireAt !== 0 || 'elements' in key.value) this.note(key.db, key.key);
    return this.writer.key(key);
  }

  addToKey(db: number, key: string, commands: readonly Argv[]): Promise<void> {
    this.note(db, key);
    return this.writer.addToKey(db, key, commands);
  }

  log(writes: readonly Write[]): Promise<void> {
    // RENAME and its kin pass an expiry on.
    if (this.isNoting)
      for (const { argv, db } of writes)
        for (const one of this.table.find(argv)!.keysOf(argv, db)) this.note(one.db, one.key);
    return this.writer.log(
      this.isInOrder ? writes : writes.map((write) => ({ ...write, argv: comparingTrueTimes(write.argv) })),
    );
  }

  flush(): Promise<void> {
    return this.writer.flush();
  }

  /** Follows the last `flush`. `ofFields`: fields of hashes may have held expiries too. */
  async release(ofFields: boolean): Promise<void> {
    if (!this.isHolding) return;
    const { target, spool } = this;
    await releaseEverywhere(target, ofFields);
    for (const [db, keys] of this.batches()) await releaseNamed(target, db, keys, ofFields);
    spool.end();
    for await (const batches of readCommands(spool.drain()))
      for (const { argv } of batches) await releaseNamed(target, Number(argv[0]), argv.slice(1), ofFields);
  }

  close(): void {
    this.spool.close();
  }

  private get isNoting(): boolean {
    return this.isHolding && this.limits.mode === 'sharded';
  }

  private note(db: number, key: string): void {
    if (!this.isNoting) return;
    const names = this.names.get(db) ?? new Set();
    if (names.has(key)) return;
    this.names.set(db, names.add(key));
    this.nameBytes += key.length;
    if (this.nameBytes < this.mostNameBytes) return;
    for (const [its, keys] of this.batches())
      this.spool.write(commandBytes([String(its), ...keys.map((one) => Buffer.from(one, 'latin1'))]));
    this.names.clear();
    this.nameBytes = 0;
  }

  private *batches(): Generator<readonly [db: number, keys: readonly string[]]> {
    for (const [db, names] of this.names) {
      const keys = [...names];
      for (let at = 0; at < keys.length; at += KEYS_AT_ONCE) yield [db, keys.slice(at, at + KEYS_AT_ONCE)];
    }
  }
}
