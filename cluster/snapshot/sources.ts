import type { RowReader } from '../../storage/records/index.js';
import { SLOTS } from '../../storage/values/index.js';
import type { Summary } from './wire.js';

/** A member's view, as the node that takes the snapshot reads it. */
export interface Source {
  readonly name: string;
  readonly summary: Summary;
  readonly rows: RowReader;
  readonly isOwn: boolean;
}

/** Slots before `end` that are all read from the same sources. */
export interface Stretch {
  readonly end: number;
  readonly sources: readonly Source[];
}

/**
 * Chooses whose rows are read. Views with the same Merkle sum in a slot stand for each other, so mostly this node's own is enough.
 *
 * Promise: each different state of a slot is read from one view, a fallback's too. A state whose views have all failed is an error.
 */
export class Sources {
  /** Why a source cannot be read: by slot, or under `SLOTS` in all of them. */
  private readonly troubles = new Map<Source, Map<number, string>>();

  /** `all`: the preferred ones first. */
  constructor(private readonly all: readonly Source[]) {}

  /** Without a slot the source is lost. */
  fail(source: Source, reason: string, slot = SLOTS): void {
    const bySlot = this.troubles.get(source) ?? new Map<number, string>();
    this.troubles.set(source, bySlot.set(slot, `${source.name} ${reason}`));
  }

  /** A row may have been missed: no other source can make up for that. */
  failAll(reason: string): void {
    for (const source of this.all) this.troubles.set(source, new Map([[SLOTS, reason]]));
  }

  /** The longest stretch that begins with this slot, or why the slot cannot be read. */
  stretchFrom(first: number): Stretch | string {
    const sources = this.choose(first, this.all);
    if (typeof sources === 'string') return sources;
    const preferred = [...new Set([...this.all.filter(({ isOwn }) => isOwn), ...sources, ...this.all])];
    let end = first + 1;
    for (; end < SLOTS; end++) {
      const next = this.choose(end, preferred);
      if (typeof next === 'string') break;
      const isSame = next.length === sources.length && next.every((source) => sources.includes(source));
      if (!isSame && next.length > 0) break;
    }
    return { end, sources };
  }

  private choose(slot: number, preferred: readonly Source[]): Source[] | string {
    const chosen: Source[] = [];
    for (const source of preferred) {
      const { summary } = source;
      if (summary.isEmpty(slot) || chosen.some((other) => other.summary.equals(summary, slot))) continue;
      const sound = preferred.find((one) => one.summary.equals(summary, slot) && !this.troubleOf(one, slot));
      if (sound === undefined) return this.troubleOf(source, slot)!;
      chosen.push(sound);
    }
    return chosen;
  }

  private troubleOf(source: Source, slot: number): string | undefined {
    const bySlot = this.troubles.get(source);
    return bySlot?.get(SLOTS) ?? bySlot?.get(slot);
  }
}
