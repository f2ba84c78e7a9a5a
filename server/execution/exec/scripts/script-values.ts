import type { Operation } from '../../../../cluster/replication/index.js';
import { type KeyRecord, type LargeElements, LargeVersion } from '../../../../storage/values/index.js';
import type { ServerContext } from '../../../services/call/index.js';
import { COPIES } from '../../../settings/config/index.js';
import { valuesRefusal } from '../step-memory.js';

/**
 * The records are measured again only after this many more bytes were written, or this share of what they
 * held. A script that stays close to the limit would otherwise measure after each command.
 */
const UNMEASURED_BYTES = 1 << 20;
const UNMEASURED_SHARE = 1 / 32;
/** The memory of a deferred message or notification, in addition to its text. */
const DEFERRED_BYTES = 200;

/**
 * Counts the values that the scripts of one request have written and still hold. They are not part of the
 * request, so its size did not show them.
 *
 * The sum of the written arguments is a cheap upper bound. Only when that bound exceeds the limit are the
 * records measured, which leaves out whatever was overwritten or removed.
 */
export class ScriptValues {
  /** An upper bound for the held bytes at the last measurement. */
  private measured = 0;
  /** The bytes of arguments that were written since then. */
  private unmeasured = 0;
  /** The bytes of deferred messages. Each is in memory once, until the script has taken effect. */
  private published = 0;
  private notices = 0;
  /** The measured bytes by stored database and key. It includes the earlier pieces of a long transaction. */
  private byKey: Map<string, number> | undefined;
  private ofAllKeys = 0;

  constructor(private readonly server: ServerContext) {}

  /** Counts a write command. Throws a `Refusal` if the held values exceed what `memory-limit` allows. */
  wrote(argv: readonly string[], operation: Operation): void {
    for (let i = 2; i < argv.length; i++) this.unmeasured += argv[i].length;
    if (this.unmeasured > Math.max(UNMEASURED_BYTES, this.measured * UNMEASURED_SHARE))
      this.expectRoom(operation);
  }

  /** Counts a deferred message. Throws a `Refusal` like `wrote`. */
  deferred(message: string, operation: Operation): void {
    this.published += message.length + DEFERRED_BYTES;
    this.notices++;
    if (this.published > UNMEASURED_BYTES) this.expectRoom(operation);
  }

  /** Counts the keyspace notifications so far. Throws a `Refusal` like `wrote`. */
  notified(notices: number, operation: Operation): void {
    this.published += (notices - this.notices) * DEFERRED_BYTES;
    this.notices = notices;
    if (this.published > UNMEASURED_BYTES) this.expectRoom(operation);
  }

  /** Measures the operation's drafts. A piece of a long transaction calls this before it gives them up. */
  measure(operation: Operation): void {
    if (this.unmeasured === 0) return;
    const originals = originalsOf(operation);
    this.byKey ??= new Map();
    for (const [i, { db, key, record }] of operation.places.entries()) {
      const draft = operation.record(i);
      const bytes = draft === record ? 0 : newBytes(draft, originals);
      const name = `${db} ${key}`;
      const before = this.byKey.get(name) ?? 0;
      if (bytes !== before) this.byKey.set(name, bytes);
      this.ofAllKeys += bytes - before;
    }
    // The drafts also hold stored values and those of the request, which have their own limits.
    this.measured = Math.min(this.ofAllKeys, this.measured + this.unmeasured);
    this.unmeasured = 0;
  }

  private expectRoom(operation: Operation): void {
    if (this.refusal() === null) return;
    this.measure(operation);
    const refusal = this.refusal();
    if (refusal !== null) throw refusal;
  }

  private refusal(): Error | null {
    const { server, published } = this;
    const written = this.measured + this.unmeasured;
    return valuesRefusal(server, written + published, written * COPIES.value + published);
  }
}

/** The large values as they were before the run, by their `family`, which a rename does not change. */
function originalsOf({ places }: Operation): Map<object, LargeElements> {
  const originals = new Map<object, LargeElements>();
  for (const { record } of places)
    for (const version of record?.siblings ?? [])
      if (version instanceof LargeVersion)
        originals.set(version.collection.elements.family, version.collection.elements);
  return originals;
}

/** The bytes of a written record. Of a large value, only the new elements or chunks count. */
function newBytes(record: KeyRecord | null, originals: ReadonlyMap<object, LargeElements>): number {
  let bytes = 0;
  for (const version of record?.siblings ?? []) {
    if (!(version instanceof LargeVersion)) {
      bytes += version.payload.length;
      continue;
    }
    const { elements } = version.collection;
    // Reading the sum also makes the tree let go of the elements that were replaced.
    const all = elements.sum.bytes;
    const original = originals.get(elements.family);
    if (original === undefined) bytes += all;
    else
      for (const { name, element } of original.differencesTo(elements))
        if (element !== undefined) bytes += name.length + element.payload.length;
  }
  return bytes;
}
