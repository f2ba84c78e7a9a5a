import { SURELY_NOT } from '../clients/client-habits.js';
import { errorIn, type Reply } from './client-link.js';
import type { Shape } from './pipeline-steps.js';

interface Write {
  readonly key: string;
  outcome: 'acknowledged' | 'refused' | 'in doubt';
  /**
   * True if the write may have been sent to two coordinators. The first may apply it late, like a write in
   * doubt.
   */
  isRepeated: boolean;
}

/** The result of reading a key: the numbers of the writes that it holds. */
export interface Found {
  readonly key: string;
  readonly shape: Shape;
  readonly numbers: readonly number[];
}

export function found(key: string, shape: Shape, reply: Reply): Found {
  const values = Array.isArray(reply) ? reply : reply === null ? [] : [reply];
  return { key, shape, numbers: values.map(Number) };
}

/**
 * Records the numbered writes that one connection sends to the keys of one slot, and checks reads against
 * them. No other client writes these keys. A write in doubt may take effect at any time.
 */
export class SlotHistory {
  private readonly writes = new Map<number, Write>();

  sent(number: number, key: string): void {
    this.writes.set(number, { key, outcome: 'in doubt', isRepeated: false });
  }

  answered(number: number, reply: Reply, isRepeated: boolean): void {
    const error = errorIn(reply);
    const write = this.writes.get(number)!;
    write.isRepeated = isRepeated;
    if (error === undefined) write.outcome = 'acknowledged';
    else if (SURELY_NOT.test(error)) write.outcome = 'refused';
  }

  /**
   * Returns a violation if read `number` shows a write that was sent after it, a refused write, or a write
   * twice. No fault excuses these.
   */
  impossible(number: number, { key, numbers }: Found): string | undefined {
    const later = numbers.find((one) => one > number);
    if (later !== undefined) return `read ${number} of ${key} shows the later write ${later}`;
    const refused = numbers.find((one) => this.writes.get(one)?.outcome === 'refused');
    if (refused !== undefined) return `${key} holds write ${refused}, which was not applied`;
    return new Set(numbers).size < numbers.length ? `${key} holds a write twice: ${numbers}` : undefined;
  }

  /** Returns a violation unless the read reflects all acknowledged writes before `number`, in order. */
  outOfOrder(number: number, { key, shape, numbers }: Found): string | undefined {
    const acknowledged = [...this.writes]
      .filter(([, write]) => write.key === key && write.outcome === 'acknowledged')
      .map(([one]) => one);
    const due = acknowledged.filter((one) => one < number);
    const shown = numbers.filter((one) => acknowledged.includes(one));
    if (shape === 'list')
      return due.every((one, i) => shown[i] === one)
        ? undefined
        : `${key} holds ${shown} after the pushes ${due}`;
    const last = due.at(-1);
    if (this.writes.get(numbers[0])?.isRepeated) return undefined;
    if (last === undefined || (numbers.length > 0 && (shown[0] ?? last) >= last)) return undefined;
    return `${key} holds ${shown[0] ?? 'nothing'} after it was set to ${last}`;
  }

  /**
   * Checks another client's atomic read of all keys. Returns a violation if the read shows a write but misses
   * an earlier acknowledged one.
   */
  torn(snapshot: readonly Found[]): string | undefined {
    const newest = Math.max(0, ...snapshot.flatMap(({ numbers }) => numbers));
    const wrong = snapshot.map((one) => this.outOfOrder(newest, one)).find((text) => text !== undefined);
    return wrong && `another client sees write ${newest}, and ${wrong}`;
  }
}
