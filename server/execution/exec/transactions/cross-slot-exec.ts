import { slotOf } from '../../../../cluster/ring/index.js';
import { Failure } from '../../../../cluster/rpc/index.js';
import type { ExecDone, QueuedCommand } from '../../../connections/client/index.js';
import { isError, type ReplyBytes, reasonOf } from '../../../connections/resp/index.js';
import { replyAt } from '../call-codec.js';

/** What runs the parts; `done` is called once. */
export interface CrossSlotHost {
  /** As one transaction in one slot. */
  together(commands: readonly QueuedCommand[], done: ExecDone): void;
  /** As if it had been sent outside of a transaction. */
  alone(command: QueuedCommand, done: (reply: ReplyBytes) => void): void;
  /** Commands under way at once, at most, unless there are more in one slot. More would wait for each other until it is too late for the last. */
  readonly width: number;
  /** Goes on when others had their turn. */
  soon(run: () => void): void;
}

interface Part {
  /** In the whole transaction. */
  readonly places: number[];
  /** It has no keys, or several slots': it sees what came before it, and is seen by what comes after it. */
  readonly isAlone: boolean;
}

/** Parts begun in one go. */
const BEGUN_AT_ONCE = 64;
/** Ranges of commands that an error lists. Of further ones it says that there are some. */
const MAX_RANGES = 50;

/** The commands of an EXEC, sorted by what runs together. */
export class Parts {
  readonly all: Part[] = [];
  /** Whether each of the commands could be run by itself: a RENAME from slot to slot cannot, and then nothing is to be done. */
  canBeCut = true;
  private readonly bySlot = new Map<number, Part>();

  constructor(commands: readonly QueuedCommand[] = []) {
    for (const [place, command] of commands.entries()) this.add(command, place);
  }

  /** In their order; `place` is the command's in the whole transaction. */
  add(command: QueuedCommand, place: number): void {
    const { row } = command;
    const slots = slotsOf(command);
    const slot = slots.length === 1 ? slots[0] : undefined;
    if (slots.length > 1 && row.isWrite && row.spec.fanout === undefined) this.canBeCut = false;
    const part = slot === undefined ? undefined : this.bySlot.get(slot);
    if (part !== undefined) {
      part.places.push(place);
      return;
    }
    const fresh = { places: [place], isAlone: slot === undefined };
    this.all.push(fresh);
    if (slot === undefined) this.bySlot.clear();
    else this.bySlot.set(slot, fresh);
  }
}

/**
 * An EXEC with keys of several slots, none of them watched. Many libraries send MULTI only to have a batch answered together, so it is cut as
 * MSET is: what lies in one slot is a transaction there, and the slots go side by side. Replies are in their order; what fails has an error in its place.
 * But libraries do not look for a `Refusal` there. So one ends a transaction that writes, and the error of the whole says what was applied.
 */
export class CrossSlotExec {
  private readonly replies: ReplyBytes[] = [];
  private next = 0;
  /** Commands. */
  private underWay = 0;
  private isAlone = false;
  private starting = false;
  private refusal: Failure | null = null;

  constructor(
    private readonly queued: readonly QueuedCommand[],
    private readonly parts: readonly Part[],
    private readonly host: CrossSlotHost,
    private readonly done: (outcome: Failure | readonly ReplyBytes[]) => void,
  ) {}

  start(): void {
    // A part may end before its start returns.
    if (this.starting) return;
    this.starting = true;
    for (let begun = 0; this.next < this.parts.length && this.mayStart(this.parts[this.next]); begun++) {
      if (begun === BEGUN_AT_ONCE) {
        this.host.soon(() => {
          if (this.next < this.parts.length) this.start();
        });
        break;
      }
      this.startPart(this.parts[this.next++]);
    }
    this.starting = false;
    if (this.underWay > 0 || this.next < this.parts.length) return;
    this.done(this.refusal === null ? this.replies : this.outcomeOf(this.refusal));
  }

  private noteRefusal(failure: Failure | undefined): void {
    if (this.refusal !== null || !failure?.isRefusal || !this.queued.some(({ row }) => row.isWrite)) return;
    this.refusal = failure;
    this.next = this.parts.length;
  }

  private outcomeOf(refusal: Failure): Failure {
    const applied: number[] = [];
    const doubtful: number[] = [];
    this.replies.forEach((reply, place) => {
      if (!this.queued[place].row.isWrite) return;
      const error = isError(reply) ? String(reply) : '';
      if (Failure.inReply(reply)?.isInDoubt) doubtful.push(place + 1);
      // A script that ends with an error of Redis's keeps what it has written.
      else if (
        error === '' ||
        (this.queued[place].row.isScript && !/not applied|nothing (of it )?was/.test(error))
      )
        applied.push(place + 1);
    });
    if (applied.length + doubtful.length === 0) return refusal;
    const lists = [`applied commands: ${rangesOf(applied)}`];
    if (doubtful.length > 0) lists.push(`commands that may have been applied: ${rangesOf(doubtful)}`);
    return Failure.of(`${reasonOf(refusal.line)}; the transaction was applied in part (${lists.join('; ')})`);
  }

  private mayStart({ isAlone, places }: Part): boolean {
    if (this.underWay === 0) return true;
    return !isAlone && !this.isAlone && this.underWay + places.length <= this.host.width;
  }

  private startPart({ places, isAlone }: Part): void {
    this.underWay += places.length;
    this.isAlone = isAlone;
    const commands = places.map((place) => this.queued[place]);
    const end = (replyOf: (i: number) => ReplyBytes): void => {
      places.forEach((place, i) => {
        this.replies[place] = replyOf(i);
      });
      this.noteRefusal(Failure.inReply(this.replies[places[0]]));
      this.underWay -= places.length;
      this.isAlone = false;
      this.start();
    };
    if (isAlone) return this.host.alone(commands[0], (reply) => end(() => reply));
    const run = (isLastTry: boolean): void =>
      this.host.together(commands, (outcome) => {
        if (!isLastTry && outcome instanceof Failure && mayRepeat(commands, outcome)) return run(true);
        end((i) => replyAt(outcome!, i));
      });
    // One slot of very many may be late without all being in vain.
    run(this.queued.length <= this.host.width);
  }
}

/** Rising numbers, as in `1-3, 7`. */
function rangesOf(numbers: readonly number[]): string {
  const firsts = numbers.filter((number, i) => numbers[i - 1] !== number - 1);
  const lasts = numbers.filter((number, i) => numbers[i + 1] !== number + 1);
  const ranges = firsts
    .slice(0, MAX_RANGES)
    .map((first, i) => (first === lasts[i] ? `${first}` : `${first}-${lasts[i]}`));
  return (ranges.join(', ') || 'none') + (firsts.length > MAX_RANGES ? ' and later ones' : '');
}

/**
 * Tries the commands of each slot in which one may be refused, before any slot is written. `host` runs them as trials. `done` gets the first refusal.
 * Other failures are left to the real run.
 */
export function trySlots(
  queued: readonly QueuedCommand[],
  host: CrossSlotHost,
  done: (refusal: Failure | null) => void,
): void {
  const all = queued.flatMap(inSingleSlots);
  const doubtful = new Set(all.filter(({ row }) => row.mayBeRefused).flatMap(slotsOf));
  const commands = all.filter((command) => doubtful.has(slotsOf(command)[0]));
  let refusal: Failure | null = null;
  const together: CrossSlotHost['together'] = (part, ended) =>
    host.together(part, (outcome) => {
      if (outcome instanceof Failure && outcome.isRefusal) refusal ??= outcome;
      ended(part.map(() => ''));
    });
  new CrossSlotExec(commands, new Parts(commands).all, { ...host, together }, () => done(refusal)).start();
}

/** What a trial has to know of a command: itself if it has one slot; of a DEL or MSET over several, what it does to each key. */
function inSingleSlots(command: QueuedCommand): readonly QueuedCommand[] {
  const { row, argv } = command;
  if (slotsOf(command).length === 1) return [command];
  if (!row.isWrite || row.spec.fanout === undefined) return [];
  const { step } = row.spec.keys;
  return Array.from({ length: Math.floor((argv.length - 1) / step) }, (_, i) => ({
    ...command,
    argv: [argv[0], ...argv.slice(1 + i * step, 1 + (i + 1) * step)],
  }));
}

/** Its replicas did not answer in time, and nothing was done, or nothing but reading. */
function mayRepeat(commands: readonly QueuedCommand[], failure: Failure): boolean {
  return failure.lacksQuorum && (failure.isNotApplied || !commands.some(({ row }) => row.isWrite));
}

/** Each once. */
function slotsOf({ row, argv, db }: QueuedCommand): readonly number[] {
  if (!row.hasKeys) return [];
  if (row.oneKey) return [slotOf(argv[1])];
  return [...new Set(row.keysOf(argv, db).map(({ key }) => slotOf(key)))];
}
