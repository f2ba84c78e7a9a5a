import type { CrossSlotUses } from '../../../cluster/rebalance/index.js';
import type { RequestKeys } from '../../../cluster/replication/index.js';
import { SERIAL, slotOf } from '../../../cluster/ring/index.js';
import type { QueuedCommand } from '../client/index.js';
import { isSerial, type Levels } from '../table/index.js';
import { patternsOf } from './key-patterns.js';

/**
 * Commands marked `alone` that always need their keys in one slot. Most other such commands can handle keys
 * of several slots.
 */
const ALONE_IN_ONE_SLOT: ReadonlySet<string> = new Set(['watch', 'blmove', 'brpoplpush']);
/** The most keys of one request from which its key patterns are derived. */
const MOST_JUDGED = 1000;

/** A transaction or a script that has run. */
interface RanStep {
  readonly input: {
    readonly queued: readonly QueuedCommand[];
    readonly watches: readonly unknown[];
    readonly settings: Levels;
  };
  /** All keys that the transaction or script has touched. */
  readonly keys: RequestKeys;
}

/**
 * Records requests that a sharded cluster would refuse because their keys are in several slots.
 * `compat-tests/sim/scenarios/ring/growing.test.ts` compares its verdicts with a real sharded cluster.
 */
export class CrossSlotWatch {
  constructor(
    readonly uses: Pick<CrossSlotUses, 'all' | 'areKept' | 'note'>,
    private readonly settings: { readonly multiAcrossSlots: boolean },
  ) {}

  /** Checks a command that is about to run outside a transaction or script. */
  command(call: QueuedCommand, levels: Levels): void {
    const { row } = call;
    if (row.oneKey || !row.hasKeys || row.reaches || !this.uses.areKept) return;
    if (row.alone ? keepsToOneSlotAlone(call, levels) : keepsToOneSlot(call, levels)) this.judge(call);
  }

  step({ input: { queued, watches, settings }, keys }: RanStep): void {
    if (!this.uses.areKept || keys.inOneSlot) return;
    const [first] = queued;
    if (queued.length === 1 && watches.length === 0 && first.row.reaches) {
      if (keepsToOneSlot(first, settings)) this.note(first.row.spec.name, namesOf(keys));
      return;
    }
    const isSerialLevel = settings.readLevel === SERIAL || settings.writeLevel === SERIAL;
    if (watches.length > 0 || isSerialLevel || !this.settings.multiAcrossSlots)
      return this.note('exec', namesOf(keys));
    // A sharded cluster would split this transaction by slot, so check each command separately.
    for (const command of queued)
      if (!command.row.oneKey && command.row.hasKeys && keepsToOneSlot(command, settings))
        this.judge(command);
    this.judgeUndeclared(queued, settings, keys);
  }

  /**
   * Checks the undeclared keys that a transaction's scripts touched. It is not known which script touched
   * which key, so a key passes if it is in the slot of any of the scripts.
   */
  private judgeUndeclared(queued: readonly QueuedCommand[], levels: Levels, touched: RequestKeys): void {
    const scripts = queued.filter(({ row }) => row.reaches);
    const bound = scripts.find((script) => keepsToOneSlot(script, levels));
    if (bound === undefined) return;
    const declared = scripts.map(keysOf);
    const slots = new Set(declared.flat().map(slotOf));
    const named = new Set(queued.filter(({ row }) => row.hasKeys).flatMap(keysOf));
    const others = namesOf(touched).filter((key) => !named.has(key) && !slots.has(slotOf(key)));
    // A script without declared keys is bound to the slot of the first key that it touches.
    const free = declared.filter(({ length }) => length === 0).length;
    if (new Set(others.map(slotOf)).size > free)
      this.note(bound.row.spec.name, [...keysOf(bound), ...others]);
  }

  private judge(command: QueuedCommand): void {
    const keys = keysOf(command);
    if (keys.length < 2) return;
    const slot = slotOf(keys[0]);
    if (keys.some((key) => slotOf(key) !== slot)) this.note(command.row.spec.name, keys);
  }

  private note(name: string, keys: readonly string[]): void {
    this.uses.note({ command: name.toUpperCase(), ...patternsOf(keys) });
  }
}

/**
 * Whether a sharded cluster needs all keys of this command in one slot. It does not for plain reads, or for
 * writes that can be split by key.
 */
function keepsToOneSlot({ row, argv }: QueuedCommand, levels: Levels): boolean {
  if (row.spec.readsAs?.(argv) !== undefined) return levels.readLevel === SERIAL;
  return (row.isWrite && row.spec.fanout === undefined) || isSerial(row, argv, levels);
}

function keepsToOneSlotAlone(call: QueuedCommand, levels: Levels): boolean {
  const { argv, row } = call;
  if (row.spec.name === 'xread') return levels.readLevel === SERIAL;
  if (row.spec.name !== 'xreadgroup') return ALONE_IN_ONE_SLOT.has(row.spec.name);
  // An XREADGROUP that blocks for new entries reads one stream at a time, so its keys may be in several
  // slots.
  const ids = argv.slice(-keysOf(call).length);
  return !argv.some((word) => /^block$/i.test(word)) || ids.some((id) => id !== '>');
}

function keysOf({ row, argv, db }: QueuedCommand): string[] {
  return row.keysOf(argv, db).map(({ key }) => key);
}

/** Returns the first keys, and one of another slot than the first if those have none. */
function namesOf(keys: RequestKeys): string[] {
  const names: string[] = [];
  let hasOtherSlot = false;
  for (let i = 0; i < keys.count && (i < MOST_JUDGED || !hasOtherSlot); i++) {
    const { slot, key } = keys.at(i);
    hasOtherSlot ||= slot !== keys.slot;
    if (i < MOST_JUDGED || hasOtherSlot) names.push(key);
  }
  return names;
}
