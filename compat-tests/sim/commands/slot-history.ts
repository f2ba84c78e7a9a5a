import { SURELY_NOT } from '../clients/client-habits.js';
import { errorIn, type Reply } from './client-link.js';
import type { Shape } from './pipeline-steps.js';

interface Write {
  readonly key: string;
  outcome: 'acknowledged' | 'refused' | 'in doubt';
  /** It may have been sent to two coordinators. The first may carry it out late, as any write in doubt. */
  isRepeated: boolean;
}

/** What a key was found to hold: the numbers of writes. */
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
 * The writes that one connection has sent to the keys of one slot, which nobody else writes, numbered in that
 * order. It says what is wrong with what is read of them. Of a write in doubt nothing is promised: it may
 * take effect at any time.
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
   * What holds whatever has happened: a read shows no write that was sent behind it, was refused, or comes
   * twice.
   */
  impossible(number: number, { key, numbers }: Found): string | undefined {
    const later = numbers.find((one) => one > number);
    if (later !== undefined) return `read ${number} of ${key} shows the later write ${later}`;
    const refused = numbers.find((one) => this.writes.get(one)?.outcome === 'refused');
    if (refused !== undefined) return `${key} holds write ${refused}, which was not applied`;
    return new Set(numbers).size < numbers.length ? `${key} holds a write twice: ${numbers}` : undefined;
  }

  /** What is wrong with a read that has to show all acknowledged writes before `number`, in their order. */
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
   * The same of all keys as another client has seen them at one moment: whoever sees a write sees those
   * before it.
   */
  torn(snapshot: readonly Found[]): string | undefined {
    const newest = Math.max(0, ...snapshot.flatMap(({ numbers }) => numbers));
    const wrong = snapshot.map((one) => this.outOfOrder(newest, one)).find((text) => text !== undefined);
    return wrong && `another client sees write ${newest}, and ${wrong}`;
  }
}
