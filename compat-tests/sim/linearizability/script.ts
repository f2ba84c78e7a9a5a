import { counted, type Held, held, NOTHING, type Step } from './step.js';

/** A script's access to its keys, by index in the operation's key list. */
export interface ScriptKeys {
  get(index: number): string | null;
  set(index: number, to: Held): void;
}

/**
 * Runs an operation as a script would: command by command, so that it may write one key before it reads the
 * next. Keys are read in order. Returns the reply; reply and effect must match those of `takeStep`.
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
      // All accounts are created together, so only the first needs checking.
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
