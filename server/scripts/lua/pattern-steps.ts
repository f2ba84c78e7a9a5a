/** The number of byte comparisons between two timeout checks. They take about a millisecond. */
const LOOK_EVERY = 1 << 16;
/** Lua's `LUA_MAXCAPTURES`. Lua itself reports the error for a pattern with more captures. */
const MAX_CAPTURES = 32;
const NOWHERE = -1;
const POSITION = -2;
const OPEN = -1;

const [PERCENT, DOLLAR, LEFT, RIGHT, CLASS, CLASS_END] = [...'%$()[]'].map((text) => text.charCodeAt(0));
const [ANY, MANY, SOME, FEWEST, MAYBE, NOT] = [...'.*+-?^'].map((text) => text.charCodeAt(0));
const [BALANCED, FRONTIER, ZERO, NINE] = [...'bf09'].map((text) => text.charCodeAt(0));

/** Which bytes a letter after `%` stands for, in the C locale. */
const CLASSES: Readonly<Record<string, RegExp>> = {
  a: /[A-Za-z]/,
  c: /[\x00-\x1f\x7f]/,
  d: /[0-9]/,
  l: /[a-z]/,
  p: /[!-/:-@[-`{-~]/,
  s: /[ \t\n\v\f\r]/,
  u: /[A-Z]/,
  w: /[0-9A-Za-z]/,
  x: /[0-9A-Fa-f]/,
  z: /\x00/,
};
/** For each byte value, a mask with one bit for each character class that contains the byte. */
const MEMBERS = Uint16Array.from({ length: 256 }, (_, byte) =>
  Object.values(CLASSES).reduce(
    (bits, one, i) => bits | (one.test(String.fromCharCode(byte)) ? 1 << i : 0),
    0,
  ),
);
/** For each letter that may follow `%`, in either case, the bit of its character class. 0 means a literal. */
const BITS = Uint16Array.from({ length: 256 }, (_, byte) => {
  const place = Object.keys(CLASSES).indexOf(String.fromCharCode(byte).toLowerCase());
  return place < 0 ? 0 : 1 << place;
});

/** The pattern is invalid. The simulation stops, and Lua's own search reports the error. */
class Malformed extends Error {}

/**
 * Simulates a Lua pattern search with the same backtracking as Lua
 * (https://www.lua.org/manual/5.1/manual.html#5.4.1), only to prove that it ends in time. Lua cannot be
 * interrupted during a search, and backtracking may take years.
 */
export class PatternSteps {
  private steps = 0;
  private captures = 0;
  private readonly starts = new Int32Array(MAX_CAPTURES);
  private readonly lengths = new Int32Array(MAX_CAPTURES);

  constructor(
    private readonly text: Uint8Array,
    private readonly pattern: Uint8Array,
    /** Checks the clock, and throws if the script's time is up. */
    private readonly look: () => void,
  ) {}

  /**
   * Searches from `start` for up to `matches` matches. Returns the end offset of the last match, or -1 if
   * none.
   */
  run(start: number, matches: number, mayBeAnchored: boolean): number {
    const isAnchored = mayBeAnchored && this.pattern[0] === NOT;
    let last = NOWHERE;
    try {
      for (let at = start; at <= this.text.length; ) {
        this.captures = 0;
        const end = this.match(at, isAnchored ? 1 : 0);
        if (end !== NOWHERE) last = end;
        if (isAnchored || (end !== NOWHERE && --matches <= 0)) break;
        at = end > at ? end : at + 1;
      }
    } catch (thrown) {
      if (!(thrown instanceof Malformed)) throw thrown;
    }
    return last;
  }

  /** Simulates a search for the pattern as a literal string, from `start` up to the first match. */
  runPlain(start: number): void {
    const { text, pattern } = this;
    for (let at = start; at + pattern.length <= text.length; at++) {
      let same = 0;
      while (same < pattern.length && text[at + same] === pattern[same]) {
        this.step();
        same++;
      }
      if (same === pattern.length) return;
      this.step();
    }
  }

  /**
   * Matches the pattern from offset `p` against the text from offset `s`. Returns the match's end, or
   * NOWHERE.
   */
  private match(s: number, p: number): number {
    const { text, pattern } = this;
    for (;;) {
      if (p >= pattern.length) return s;
      const byte = pattern[p];
      if (byte === LEFT) return this.open(s, p);
      if (byte === RIGHT) return this.close(s, p + 1);
      if (byte === DOLLAR && p + 1 === pattern.length) return s === text.length ? s : NOWHERE;
      if (byte === PERCENT) {
        const next = pattern[p + 1];
        if (next === BALANCED || next === FRONTIER || (next >= ZERO && next <= NINE)) {
          const [end, rest] = this.special(s, p, next);
          if (end === NOWHERE) return NOWHERE;
          s = end;
          p = rest;
          continue;
        }
      }
      const after = this.itemEnd(p);
      const repeat = pattern[after];
      if (repeat === MANY) return this.longest(s, p, after);
      if (repeat === FEWEST) return this.shortest(s, p, after);
      const fits = this.fits(s, p, after);
      if (repeat === SOME) return fits ? this.longest(s + 1, p, after) : NOWHERE;
      if (repeat === MAYBE) {
        const end = fits ? this.match(s + 1, after + 1) : NOWHERE;
        if (end !== NOWHERE) return end;
        p = after + 1;
        continue;
      }
      if (!fits) return NOWHERE;
      s++;
      p = after;
    }
  }

  private longest(s: number, p: number, after: number): number {
    let count = 0;
    while (this.fits(s + count, p, after)) count++;
    for (; count >= 0; count--) {
      const end = this.match(s + count, after + 1);
      if (end !== NOWHERE) return end;
    }
    return NOWHERE;
  }

  private shortest(start: number, p: number, after: number): number {
    for (let s = start; ; s++) {
      const end = this.match(s, after + 1);
      if (end !== NOWHERE) return end;
      if (!this.fits(s, p, after)) return NOWHERE;
    }
  }

  private open(s: number, p: number): number {
    if (this.captures >= MAX_CAPTURES) throw new Malformed();
    const isPosition = this.pattern[p + 1] === RIGHT;
    this.starts[this.captures] = s;
    this.lengths[this.captures++] = isPosition ? POSITION : OPEN;
    const end = this.match(s, isPosition ? p + 2 : p + 1);
    if (end === NOWHERE) this.captures--;
    return end;
  }

  private close(s: number, p: number): number {
    let place = this.captures - 1;
    while (place >= 0 && this.lengths[place] !== OPEN) place--;
    if (place < 0) throw new Malformed();
    this.lengths[place] = s - this.starts[place];
    const end = this.match(s, p);
    if (end === NOWHERE) this.lengths[place] = OPEN;
    return end;
  }

  /**
   * Matches `%b()`, `%f[set]` or a back-reference such as `%1`. Returns the end offsets in the text and in
   * the pattern. The first is NOWHERE if the item does not match.
   */
  private special(s: number, p: number, kind: number): readonly [number, number] {
    const { text, pattern } = this;
    if (kind === BALANCED) return [this.balanced(s, p + 2), p + 4];
    if (kind === FRONTIER) {
      if (pattern[p + 2] !== CLASS) throw new Malformed();
      const after = this.itemEnd(p + 2);
      const [before, here] = [s === 0 ? 0 : text[s - 1], s < text.length ? text[s] : 0];
      const isHere = !this.inSet(before, p + 2, after - 1) && this.inSet(here, p + 2, after - 1);
      return [isHere ? s : NOWHERE, after];
    }
    const place = kind - ZERO - 1;
    if (place < 0 || place >= this.captures || this.lengths[place] === OPEN) throw new Malformed();
    const length = this.lengths[place];
    // A back-reference to a position capture never matches, because Lua treats its length as huge.
    if (length === POSITION || text.length - s < length) return [NOWHERE, 0];
    for (let i = 0; i < length; i++) {
      this.step();
      if (text[this.starts[place] + i] !== text[s + i]) return [NOWHERE, 0];
    }
    return [s + length, p + 2];
  }

  private balanced(start: number, p: number): number {
    const { text, pattern } = this;
    if (p + 1 >= pattern.length) throw new Malformed();
    if (text[start] !== pattern[p]) return NOWHERE;
    let depth = 1;
    for (let s = start + 1; s < text.length; s++) {
      this.step();
      if (text[s] === pattern[p + 1]) {
        if (--depth === 0) return s + 1;
      } else if (text[s] === pattern[p]) depth++;
    }
    return NOWHERE;
  }

  /** Returns the offset after the pattern item that starts at `p`. An item is a byte, `%x` or `[set]`. */
  private itemEnd(p: number): number {
    const { pattern } = this;
    const byte = pattern[p++];
    if (byte === PERCENT) {
      if (p >= pattern.length) throw new Malformed();
      return p + 1;
    }
    if (byte !== CLASS) return p;
    if (pattern[p] === NOT) p++;
    do {
      if (p >= pattern.length) throw new Malformed();
      if (pattern[p++] === PERCENT) p++;
    } while (pattern[p] !== CLASS_END);
    return p + 1;
  }

  private fits(s: number, p: number, after: number): boolean {
    this.step();
    const { text, pattern } = this;
    if (s >= text.length) return false;
    if (pattern[p] === ANY) return true;
    if (pattern[p] === PERCENT) return isOf(text[s], pattern[p + 1]);
    if (pattern[p] === CLASS) return this.inSet(text[s], p, after - 1);
    return pattern[p] === text[s];
  }

  /** Whether `byte` matches the set whose `[` is at pattern offset `p` and whose `]` is at `end`. */
  private inSet(byte: number, p: number, end: number): boolean {
    const { pattern } = this;
    const isOther = pattern[p + 1] === NOT;
    if (isOther) p++;
    while (++p < end) {
      this.step();
      if (pattern[p] === PERCENT) {
        if (isOf(byte, pattern[++p])) return !isOther;
      } else if (pattern[p + 1] === FEWEST && p + 2 < end) {
        p += 2;
        if (pattern[p - 2] <= byte && byte <= pattern[p]) return !isOther;
      } else if (pattern[p] === byte) return !isOther;
    }
    return isOther;
  }

  private step(): void {
    if (++this.steps % LOOK_EVERY === 0) this.look();
  }
}

/**
 * Whether `byte` matches `%` followed by `letter`. An upper-case letter negates its class, and a character
 * that names no class matches itself.
 */
function isOf(byte: number, letter: number): boolean {
  const bit = BITS[letter];
  if (bit === 0) return byte === letter;
  const isUpper = letter < 97;
  return ((MEMBERS[byte] & bit) !== 0) !== isUpper;
}
