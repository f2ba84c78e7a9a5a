import { type Context, hlcIn } from './context.js';
import type { KeyRecord, Stamps, Version } from './key-record.js';
import type { VersionType } from './version-type.js';

/**
 * The record that nearly every key has: one version, whose dot is the newest that the key has seen. The record is its own only sibling, so it is
 * one object in the heap instead of six.
 */
export class SingleRecord implements KeyRecord, Version {
  // Private, so that a copy of the version leaves it out.
  readonly #context: Context | undefined;

  /** `context`: only if the key has had other writers too. */
  constructor(
    readonly writer: number,
    readonly hlc: number,
    readonly type: VersionType,
    readonly expireAt: number,
    readonly payload: string,
    readonly stamps: Stamps | undefined = undefined,
    context?: Context,
  ) {
    this.#context = context;
  }

  get writerCount(): number {
    return this.#context === undefined ? 1 : this.#context.length >> 1;
  }

  get context(): Context {
    return this.#context ?? [this.writer, this.hlc];
  }

  get siblings(): readonly Version[] {
    return [this];
  }
}

/** Whether the record's dot is all of its context. */
export function hasOneWriter(record: KeyRecord | null | undefined): record is SingleRecord {
  return record instanceof SingleRecord && record.writerCount === 1;
}

/** The reading up to which the record has seen the writer's versions; 0: it has seen none. */
export function seenOf(record: KeyRecord | null | undefined, writer: number): number {
  if (hasOneWriter(record)) return record.writer === writer ? record.hlc : 0;
  return record == null ? 0 : hlcIn(record.context, writer);
}

/** The version that stands first; undefined where there is none. */
export function firstVersion(record: KeyRecord | null | undefined): Version | undefined {
  if (record == null) return undefined;
  return record instanceof SingleRecord ? record : record.siblings[0];
}
