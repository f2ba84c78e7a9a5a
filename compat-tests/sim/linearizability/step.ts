/** The state of a key in the model: its value, or null if it is absent, and its expiry time. */
export interface Held {
  readonly value: string | null;
  /** Expiry time in Unix ms, or 0 for no expiry. */
  readonly expireAt: number;
}

export const NOTHING: Held = { value: null, expireAt: 0 };

/**
 * One atomic operation on the keys of an object. The simulated command and the model both run it with
 * `takeStep`, so the check tests the order of operations and not their logic.
 */
export type Step =
  | { readonly do: 'get' }
  | { readonly do: 'set'; readonly value: string; readonly expireAt?: number }
  | { readonly do: 'del' }
  | { readonly do: 'incr' }
  | { readonly do: 'append'; readonly text: string }
  /** Deletes all its keys. */
  | { readonly do: 'flush' }
  /** Runs the parts one after the other, as a transaction or script does. The reply has all their results. */
  | { readonly do: 'all'; readonly parts: readonly Part[] }
  /**
   * Appends an element to a list; `pop` removes the first of the first list that has any. The model stores a
   * list as comma-separated elements.
   */
  | { readonly do: 'push'; readonly element: string }
  | { readonly do: 'pop' }
  /** Removes the first element of the first list, and appends it to the second. */
  | { readonly do: 'move' }
  /** Gives the second key the value of the first, if that exists. `rename` also deletes the first. */
  | { readonly do: 'copy' | 'rename' }
  /**
   * Moves `amount` from the first key to the second. Missing keys count as 0, and balances may go negative.
   * The reply has both new values.
   */
  | { readonly do: 'pay'; readonly amount: number }
  | {
      readonly do: 'cas';
      readonly expected: string | null;
      readonly value: string;
      /**
       * The dot of the version that held `expected`, if the client knows it. The command then compares dots
       * instead of values.
       */
      readonly version?: string;
    }
  /** Sets all keys, unless any of them exists. */
  | { readonly do: 'setnx'; readonly value: string; readonly expireAt?: number }
  | { readonly do: 'delifeq'; readonly expected: string }
  /**
   * Sets the second key if the first holds `expected`, like a transaction that watches one key and writes
   * another.
   */
  | { readonly do: 'setif'; readonly expected: string | null; readonly value: string }
  /**
   * Moves `amount` from the first key to the second, if both exist and the first holds at least that much.
   */
  | { readonly do: 'transfer'; readonly amount: number }
  /** If the first key is absent, sets it as a lock and increments the second key. */
  | { readonly do: 'lock'; readonly value: string; readonly expireAt: number }
  /**
   * Increments the first key for every request. If the second key is below `most`, also admits the request
   * and increments that key.
   */
  | { readonly do: 'limit'; readonly most: number };

/** A step within another. `at` has the places of its keys among those of the whole step. */
export interface Part {
  readonly step: Step;
  readonly at: readonly number[];
}

export interface Taken {
  readonly reply: string;
  /** The new state of each key, by index. An undefined or missing entry leaves the key unchanged. */
  readonly writes: readonly (Held | undefined)[];
}

/** Returns the key's value at `now` (Unix ms), or null if it is absent or has expired. */
export function visibleAt({ value, expireAt }: Held, now: number): string | null {
  return expireAt === 0 || expireAt > now ? value : null;
}

/**
 * Computes an operation's reply and writes from the current values of its keys. `isExpected`, if given,
 * replaces the value comparison of a `cas`.
 */
export function takeStep(step: Step, shown: readonly (string | null)[], isExpected?: boolean): Taken {
  switch (step.do) {
    case 'get':
      return { reply: '', writes: [] };
    case 'set':
      return { reply: 'OK', writes: shown.map(() => held(step)) };
    case 'del':
      return when(shown[0] !== null, [NOTHING]);
    case 'incr': {
      const value = String(Number(shown[0] ?? '0') + 1);
      return { reply: value, writes: [{ value, expireAt: 0 }] };
    }
    case 'append': {
      const value = (shown[0] ?? '') + step.text;
      return { reply: String(value.length), writes: [held({ value })] };
    }
    case 'flush':
      return { reply: 'OK', writes: shown.map((value) => (value === null ? undefined : NOTHING)) };
    case 'all':
      return takeParts(step.parts, shown);
    case 'push': {
      const all = [...(shown[0]?.split(',') ?? []), step.element];
      return { reply: String(all.length), writes: [held({ value: all.join() })] };
    }
    case 'pop': {
      const source = shown.findIndex((list) => list !== null);
      if (source === -1) return { reply: '', writes: [] };
      const [first, ...rest] = shown[source]!.split(',');
      const left = rest.length === 0 ? NOTHING : held({ value: rest.join() });
      return { reply: first, writes: shown.map((_, i) => (i === source ? left : undefined)) };
    }
    case 'move': {
      const { reply, writes } = takeStep({ do: 'pop' }, [shown[0]]);
      if (shown[0] === null) return { reply, writes };
      return { reply, writes: [...writes, ...takeStep({ do: 'push', element: reply }, [shown[1]]).writes] };
    }
    case 'copy':
    case 'rename':
      return when(shown[0] !== null, [
        step.do === 'copy' ? undefined : NOTHING,
        { value: shown[0], expireAt: 0 },
      ]);
    case 'pay': {
      const values = [Number(shown[0]) - step.amount, Number(shown[1]) + step.amount];
      return { reply: values.join(' '), writes: values.map((value) => held({ value: String(value) })) };
    }
    case 'cas':
      return when(isExpected ?? shown[0] === step.expected, [{ value: step.value, expireAt: 0 }]);
    case 'setnx':
      return when(
        shown.every((value) => value === null),
        shown.map(() => held(step)),
      );
    case 'delifeq':
      return when(shown[0] === step.expected, [NOTHING]);
    case 'setif':
      return when(shown[0] === step.expected, [undefined, { value: step.value, expireAt: 0 }]);
    case 'transfer': {
      const [from, to] = shown.map(Number);
      const left = { value: String(from - step.amount), expireAt: 0 };
      const more = { value: String(to + step.amount), expireAt: 0 };
      return when(shown[0] !== null && shown[1] !== null && from >= step.amount, [left, more]);
    }
    case 'lock':
      return when(shown[0] === null, [held(step), counted(shown[1])]);
    case 'limit': {
      const isLet = Number(shown[1]) < step.most;
      return { reply: isLet ? '1' : '0', writes: [counted(shown[0]), isLet ? counted(shown[1]) : undefined] };
    }
  }
}

function takeParts(parts: readonly Part[], before: readonly (string | null)[]): Taken {
  const writes: (Held | undefined)[] = [];
  const results = parts.map(({ step, at }) => {
    const shown = at.map((key) => (writes[key] === undefined ? before[key] : writes[key].value));
    const taken = takeStep(step, shown);
    for (const [i, one] of taken.writes.entries()) if (one !== undefined) writes[at[i]] = one;
    return step.do === 'get' ? shown : taken.reply;
  });
  return { reply: JSON.stringify(results), writes };
}

/** Describes a step for people. */
export function words(step: Step): string {
  if (step.do !== 'all') return Object.values(step).join(' ');
  return `(${step.parts.map((part) => `${words(part.step)} @${part.at}`).join('; ')})`;
}

/** Returns the value incremented by one, without expiry. An absent key counts as 0. */
export function counted(shown: string | null): Held {
  return { value: String(Number(shown) + 1), expireAt: 0 };
}

export function held({ value, expireAt = 0 }: { readonly value: string; readonly expireAt?: number }): Held {
  return { value, expireAt };
}

function when(holds: boolean, writes: readonly (Held | undefined)[]): Taken {
  return holds ? { reply: '1', writes } : { reply: '0', writes: [] };
}
