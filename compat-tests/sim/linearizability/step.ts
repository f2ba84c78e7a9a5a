/** What a key holds, for the one who asks: a value that may have a time. */
export interface Held {
  readonly value: string | null;
  /** Unix ms; 0: never. */
  readonly expireAt: number;
}

export const NOTHING: Held = { value: null, expireAt: 0 };

/**
 * One atomic step on the keys of an object. Both the simulated command and the model take it by `takeStep`:
 * what is judged is that the steps of all clients are one after another, not what each of them does.
 */
export type Step =
  | { readonly do: 'get' }
  | { readonly do: 'set'; readonly value: string; readonly expireAt?: number }
  | { readonly do: 'del' }
  | { readonly do: 'incr' }
  /**
   * The key holds a list, as its elements with commas between them: adds one at its end, or takes the first.
   */
  | { readonly do: 'push'; readonly element: string }
  | { readonly do: 'pop' }
  /** Takes the first element of the first list, and adds it at the end of the second. */
  | { readonly do: 'move' }
  /** The second key gets the value of the first, if there is one. */
  | { readonly do: 'copy' | 'rename' }
  /**
   * From the first key to the second, which may both be missing or below zero. The reply has both new values.
   */
  | { readonly do: 'pay'; readonly amount: number }
  | {
      readonly do: 'cas';
      readonly expected: string | null;
      readonly value: string;
      /** Where the client has it: the version that held `expected`. The command compares this one then. */
      readonly version?: string;
    }
  /** Sets all keys, unless one of them holds something. */
  | { readonly do: 'setnx'; readonly value: string; readonly expireAt?: number }
  | { readonly do: 'delifeq'; readonly expected: string }
  /**
   * Sets the second key, if the first holds what is expected: as a transaction does that watches one key and
   * writes another.
   */
  | { readonly do: 'setif'; readonly expected: string | null; readonly value: string }
  /** From the first key to the second, if there is so much. */
  | { readonly do: 'transfer'; readonly amount: number }
  /** Takes the lock in the first key, if it is free, and counts in the second how often that was done. */
  | { readonly do: 'lock'; readonly value: string; readonly expireAt: number }
  /**
   * Counts the request in the first key and, as long as these are no more than `most`, in the second those
   * let through.
   */
  | { readonly do: 'limit'; readonly most: number };

export interface Taken {
  readonly reply: string;
  /** One per key: what it holds then; undefined: as before. */
  readonly writes: readonly (Held | undefined)[];
}

/** What an expiring value shows at `now`, Unix ms. */
export function visibleAt({ value, expireAt }: Held, now: number): string | null {
  return expireAt === 0 || expireAt > now ? value : null;
}

/**
 * The step's effect and reply where its keys show these values. `isExpected`, if given, says whether a `cas`
 * finds its version.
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
    case 'push': {
      const all = [...(shown[0]?.split(',') ?? []), step.element];
      return { reply: String(all.length), writes: [held({ value: all.join() })] };
    }
    case 'pop': {
      if (shown[0] === null) return { reply: '', writes: [] };
      const [first, ...rest] = shown[0].split(',');
      return { reply: first, writes: [rest.length === 0 ? NOTHING : held({ value: rest.join() })] };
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

/** One more than the key shows. */
export function counted(shown: string | null): Held {
  return { value: String(Number(shown) + 1), expireAt: 0 };
}

export function held({ value, expireAt = 0 }: { readonly value: string; readonly expireAt?: number }): Held {
  return { value, expireAt };
}

function when(holds: boolean, writes: readonly (Held | undefined)[]): Taken {
  return holds ? { reply: '1', writes } : { reply: '0', writes: [] };
}
