import { type Cell, type ColumnReader, type Document, unlessRefused } from '../../query/index.js';
import { inSteps, type Steps } from '../task.js';
import { withRoom } from './bitmap.js';
import { Dictionary } from './dictionary.js';
import { Projection } from './projection.js';

/** A document with a longer value is `unknown`. */
const LONGEST_STRING = 512;
/** The cells with the lowest codes. The code of all numbers follows, and then those of the strings. */
const CONSTANTS: readonly Cell[] = [undefined, null, false, true];
const MISSING = 0;
const NUMBER = CONSTANTS.length;
const STRINGS = NUMBER + 1;

/** One value of each document, for sorting, scoring or aggregating. */
export class Column extends Projection {
  private codes = new Int32Array(0);
  private numbers = new Float64Array(0);
  private readonly strings = new Dictionary();

  constructor(private readonly read: ColumnReader['read']) {
    super();
  }

  get bytes(): number {
    return this.codes.byteLength + this.numbers.byteLength + this.strings.bytes;
  }

  add(number: number, document: Document): boolean {
    return unlessRefused(() => this.set(number, this.read(document))) ?? false;
  }

  at(number: number): Cell {
    const code = this.codes[number];
    if (code === NUMBER) return this.numbers[number];
    return code < NUMBER ? CONSTANTS[code] : this.strings.at(code - STRINGS);
  }

  /** Orders two documents in a column of numbers, or of strings. Missing values come last for each sign. */
  compare(a: number, b: number, sign: number): number {
    const { codes, numbers } = this;
    const x = codes[a];
    const y = codes[b];
    if (x === y)
      return x !== NUMBER || numbers[a] === numbers[b] ? 0 : numbers[a] < numbers[b] ? -sign : sign;
    if (x === MISSING || y === MISSING) return y - x;
    return sign * this.strings.compare(x - STRINGS, y - STRINGS);
  }

  /** Returns for each listed document the number of those with the same value that it stands for. */
  *tally(listed: Int32Array): Steps<Int32Array> {
    const counts = new Int32Array(listed.length);
    const firstWith = new Int32Array(STRINGS + this.strings.size).fill(-1);
    yield* inSteps(listed.length, (from, to) => {
      const firstWithNumber = new Map<number, number>();
      for (let i = from; i < to; i++) {
        const code = this.codes[listed[i]];
        if (code === NUMBER) {
          const value = this.numbers[listed[i]];
          if (!firstWithNumber.has(value)) firstWithNumber.set(value, i);
          counts[firstWithNumber.get(value)!]++;
        } else {
          if (firstWith[code] < 0) firstWith[code] = i;
          counts[firstWith[code]]++;
        }
      }
    });
    return counts;
  }

  *renumbered(numbers: Int32Array): Steps<Column> {
    const copy = new Column(this.read);
    yield* inSteps(Math.min(this.filled, this.codes.length), (from, to) => {
      for (let old = from; old < to; old++) if (numbers[old] >= 0) copy.set(numbers[old], this.at(old));
    });
    return copy;
  }

  private set(number: number, cell: Cell): boolean {
    this.codes = withRoom(this.codes, number + 1);
    if (typeof cell === 'number') {
      this.numbers = withRoom(this.numbers, number + 1);
      this.numbers[number] = cell;
      this.codes[number] = NUMBER;
    } else if (typeof cell !== 'string') this.codes[number] = CONSTANTS.indexOf(cell);
    else if (cell.length > LONGEST_STRING) return false;
    else this.codes[number] = STRINGS + this.strings.add(cell);
    return true;
  }
}
