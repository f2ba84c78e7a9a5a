import { missingCommand } from '../operator/index.js';
import { inPieces, isInPieces, replacementOf, type WholeKey } from './key-commands.js';
import { LONG_STRING_BYTES } from './key-writes.js';
import { countedBytes, KeySample } from './room.js';
import { type Argv, explained, type Limits, passes, type Target } from './target.js';
import type { Write } from './write-parts.js';
import type { Writer } from './writer.js';

/**
 * The arguments of a sample command are truncated to this length. The sample only tests that the target knows
 * the command and lets the user run it.
 */
const SAMPLE_BYTES = 256;
const MOST_ARGUMENTS = 16;
/** Commands whose ACL permissions depend on the subcommand. */
const CONTAINERS = /^(acl|function|script|xgroup)$/i;

/**
 * A writer for a dry run. It writes nothing, estimates the size of the keys, and keeps one sample of each
 * command that would be sent.
 */
export class Rehearsal implements Writer {
  /**
   * Estimated bytes that all keys count against `maxmemory`, and that the expired ones among them do. Logged
   * commands are not counted.
   */
  bytes = 0;
  expiredBytes = 0;
  readonly sample = new KeySample();
  private readonly samples = new Map<string, Argv>();
  /** Which of the commands that write a whole key (RESTORE, MSET, SET) have been sampled. */
  private readonly shapes = new Set<string>();
  private hasTransactions = false;

  constructor(readonly limits: Limits) {}

  key(key: WholeKey): undefined {
    const { value, expireAt, usage } = key;
    const bytes = countedBytes(key);
    this.bytes += bytes;
    this.sample.add(key, bytes);
    if (expireAt !== 0 && expireAt <= Date.now()) this.expiredBytes += bytes;
    if (isInPieces(value, key.part)) {
      for (const { commands } of inPieces(key.key, value, expireAt, key.part)) this.note(commands);
      return;
    }
    const isString = 'payload' in value && value.kind === undefined;
    if (isString && value.payload.length > LONG_STRING_BYTES) return void this.note(replacementOf(key));
    const shape = !isString || usage.length > 0 ? 'RESTORE' : expireAt === 0 ? 'MSET' : 'SET';
    if (this.shapes.has(shape)) return;
    this.shapes.add(shape);
    this.note(shape === 'MSET' ? [['MSET', key.key, '']] : replacementOf(key));
  }

  async addToKey(_db: number, _key: string, commands: readonly Argv[]): Promise<void> {
    this.note(commands);
  }

  async log(writes: readonly Write[]): Promise<void> {
    for (const { argv, keys } of writes) this.note(keys > 0 ? [['MULTI'], argv] : [argv]);
  }

  async flush(): Promise<void> {}

  note(commands: readonly Argv[]): void {
    for (const argv of commands) {
      const name = (CONTAINERS.test(argv[0]) ? `${argv[0]} ${argv[1]}` : argv[0]).toUpperCase();
      this.hasTransactions ||= name === 'MULTI';
      if (this.samples.has(name) || name === 'MULTI' || name === 'EXEC') continue;
      const short = argv.length > MOST_ARGUMENTS && !/^(EVAL|FCALL)/.test(name);
      this.samples.set(
        name,
        argv.slice(0, short ? MOST_ARGUMENTS : undefined).map((one) => one.slice(0, SAMPLE_BYTES)),
      );
    }
  }

  /**
   * Rejects if the target lacks or forbids one of the sampled commands. They are queued after MULTI, where
   * the target checks them, and the connection is closed without EXEC.
   */
  async tryOn(target: Target): Promise<void> {
    const samples = [...this.samples.values()];
    await target.onOwnLink(async (link) => {
      const [begun] = await link.pipeline([['MULTI']]);
      if (begun instanceof Error) {
        if (this.hasTransactions && !passes(begun)) throw explained(begun, ['MULTI']);
        return;
      }
      for (const [i, answer] of (await link.pipeline(target.named(samples))).entries()) {
        if (!(answer instanceof Error) || passes(answer)) continue;
        if (missingCommand(answer.message) || answer.message.startsWith('NOPERM'))
          throw explained(answer, samples[i]);
      }
    });
  }
}
