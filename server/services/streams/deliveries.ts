import {
  behind,
  type Delivery,
  decodeDelivery,
  deliveryOfRun,
  encodeDelivery,
  encodeRun,
  FIRST_ID,
  idIn,
  idsOfRun,
  isInRun,
  lastOfRun,
  MOST_IN_RUN,
  ofGroup,
  ownName,
  PENDING,
  RUN,
  runFrom,
  STREAM,
  sizeOfRun,
} from '../../../storage/values/index.js';
import { ahead, type Call, type Edit, walk } from '../table/index.js';
import type { Stream } from './stream.js';

/** An entry that was delivered and has yet to be acknowledged. */
export interface Pending extends Delivery {
  readonly id: string;
}

/** This many elements of a range are read first, on their own, because most callers need no more. */
const FIRST_ELEMENTS = 64;

/**
 * The pending entries of a consumer group. Each is stored either as its own element, or in a run: one element
 * for several entries that were delivered together.
 */
export class PendingEntries {
  private readonly prefix: string;
  private readonly runPrefix: string;

  constructor(
    readonly stream: Stream,
    readonly name: string,
  ) {
    this.prefix = ofGroup(PENDING, name);
    this.runPrefix = ofGroup(RUN, name);
  }

  get pendingCount(): number {
    const { row } = this.stream;
    let count = row.countBefore(behind(this.prefix)) - row.countBefore(this.prefix);
    for (const [, payload] of this.elementsFrom(this.runPrefix, FIRST_ID)) count += sizeOfRun(payload);
    return count;
  }

  pending(id: string): Pending | undefined {
    const { elements } = this.stream;
    const name = this.prefix + id;
    const payload = elements.get(name);
    if (payload !== undefined) return { id, ...decodeDelivery(payload) };
    const run = runWith(this.stream, name);
    return run === undefined ? undefined : { id, ...decodeDelivery(deliveryOfRun(elements.get(run)!)) };
  }

  /** Returns those of the given ids that are pending, without duplicates. */
  pendingAmong(ids: readonly string[]): string[] {
    const names = Array.from(new Set(ids), (id) => this.prefix + id);
    const found: string[] = [];
    for (const name of ahead(this.stream.elements, names))
      if (this.pending(idIn(name)) !== undefined) found.push(idIn(name));
    return found;
  }

  /** Yields the pending entries in id order, starting at `id` inclusive. It reads them lazily. */
  *pendingFrom(id: string): Generator<Pending> {
    const runs = this.inRunsFrom(id);
    let next = runs.next();
    for (const [name, payload] of this.elementsFrom(this.prefix, id)) {
      const own = idIn(name);
      for (; !next.done && next.value.id < own; next = runs.next()) yield next.value;
      yield { id: own, ...decodeDelivery(payload) };
    }
    for (; !next.done; next = runs.next()) yield next.value;
  }

  private *inRunsFrom(id: string): Generator<Pending> {
    const { row } = this.stream;
    // The preceding run of deliveries may extend to `id` or beyond.
    const before = row.nameAt(row.countBefore(this.runPrefix + id) - 1);
    const start = before?.startsWith(this.runPrefix) === true ? idIn(before) : id;
    for (const [, payload] of this.elementsFrom(this.runPrefix, start)) {
      if (lastOfRun(payload) < id) continue;
      const delivery = decodeDelivery(deliveryOfRun(payload));
      for (const one of idsOfRun(payload)) if (one >= id) yield { id: one, ...delivery };
    }
  }

  private *elementsFrom(prefix: string, id: string): Generator<readonly [name: string, payload: string]> {
    const { row, elements } = this.stream;
    const end = row.countBefore(behind(prefix));
    const start = row.countBefore(prefix + id);
    yield* walk(elements, start, Math.min(end, start + FIRST_ELEMENTS));
    if (start + FIRST_ELEMENTS < end) yield* walk(elements, start + FIRST_ELEMENTS, end);
  }

  delivery(id: string, delivery: Delivery): Edit {
    return { name: this.prefix + id, to: encodeDelivery(delivery) };
  }

  done(id: string): Edit {
    return { name: this.prefix + id, to: null };
  }

  /**
   * Returns the edits that make these entries pending with the same delivery. `ids` must be sorted. Several
   * entries are stored compactly as runs, if nothing is pending at or after the first id.
   */
  delivered(ids: readonly string[], delivery: Delivery): Edit[] {
    if (ids.length < 2 || !this.pendingFrom(ids[0]).next().done)
      return ids.map((id) => this.delivery(id, delivery));
    const edits: Edit[] = [];
    for (let at = 0; at < ids.length; at += MOST_IN_RUN) {
      const own = ids.slice(at, at + MOST_IN_RUN);
      edits.push({ name: this.runPrefix + own[0], to: encodeRun(own, encodeDelivery(delivery)) });
    }
    return edits;
  }
}

/**
 * Returns the name of the run, an element with several pending entries, that contains the pending entry named
 * `delivery`. Returns undefined if no run contains it.
 */
function runWith({ row, elements }: Stream, delivery: string): string | undefined {
  const from = runFrom(delivery);
  const name = row.nameAt(row.countBefore(`${from}\0`) - 1);
  const isOfGroup = name?.length === from.length && name.startsWith(from.slice(0, -FIRST_ID.length));
  return isOfGroup && isInRun(elements.get(name)!, idIn(delivery)) ? name : undefined;
}

/**
 * Applies edits to a stream. A run, which stores several pending entries in one element, is split into single
 * elements if an edit changes one of its entries.
 */
export function editStream(call: Call, key: string, stream: Stream, edits: readonly Edit[]): void {
  if (edits.length === 0) return;
  if (!edits.some((edit) => 'name' in edit && edit.name.startsWith(PENDING)))
    return call.edit(key, STREAM, edits);
  const runs = new Map<string, Set<string>>();
  const left = edits.filter((edit) => {
    const run = 'name' in edit && edit.name.startsWith(PENDING) ? runWith(stream, edit.name) : undefined;
    if (run === undefined) return true;
    const changed = runs.get(run) ?? new Set();
    runs.set(run, changed.add(idIn((edit as { name: string }).name)));
    return edit.to !== null;
  });
  call.edit(key, STREAM, [...[...runs].flatMap(([run, changed]) => apart(stream, run, changed)), ...left]);
}

/**
 * Returns the edits that delete a run of pending entries, and store each entry that is not in `changed` as
 * its own element.
 */
function apart({ elements }: Stream, run: string, changed: ReadonlySet<string>): Edit[] {
  const payload = elements.get(run)!;
  const to = deliveryOfRun(payload);
  const others = idsOfRun(payload).filter((id) => !changed.has(id));
  return [...others.map((id) => ({ name: ownName(run, id), to, partOf: run })), { name: run, to: null }];
}
