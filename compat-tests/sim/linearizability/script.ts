import { counted, type Held, held, NOTHING, type Step } from './step.js';

/** The keys of a script, by their places among those of its step. */
export interface ScriptKeys {
  get(index: number): string | null;
  set(index: number, to: Held): void;
}

/**
 * Takes a step as a script does: by one command after the other, and it changes a key before it has looked at
 * the next. Reads the keys in their order, and returns the reply. What `takeStep` says of the same step is
 * what it has to come to.
 */
export function runScript(step: Step, keys: ScriptKeys, count: number): string {
  const all = Array.from({ length: count }, (_, i) => i);
  switch (step.do) {
    case 'get':
      for (const i of all) keys.get(i);
      return '';
    case 'del':
      return when(keys.get(0) !== null, () => keys.set(0, NOTHING));
    case 'delifeq':
      return when(keys.get(0) === step.expected, () => keys.set(0, NOTHING));
    case 'setnx': {
      const isFree = all.every((i) => keys.get(i) === null);
      return when(isFree, () => {
        for (const i of all) keys.set(i, held(step));
      });
    }
    case 'transfer': {
      const from = keys.get(0);
      // All accounts are opened together.
      return when(from !== null && Number(from) >= step.amount, () => {
        keys.set(0, { value: String(Number(from) - step.amount), expireAt: 0 });
        keys.set(1, { value: String(Number(keys.get(1)) + step.amount), expireAt: 0 });
      });
    }
    case 'lock':
      return when(keys.get(0) === null, () => {
        keys.set(0, held(step));
        keys.set(1, counted(keys.get(1)));
      });
    case 'limit': {
      keys.set(0, counted(keys.get(0)));
      const through = keys.get(1);
      return when(Number(through) < step.most, () => keys.set(1, counted(through)));
    }
    default:
      throw new Error(`no script does ${step.do}`);
  }
}

function when(holds: boolean, act: () => void): string {
  if (holds) act();
  return holds ? '1' : '0';
}
