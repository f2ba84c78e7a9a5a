import { type CollectionType, HASH, STREAM } from '../../../storage/values/index.js';
import type { Elements, Text } from '../../execution/table/index.js';
import { idText, Producers, Stream } from '../../streams/index.js';
import { crc64 } from './crc64.js';
import { Output } from './output.js';
import { encodeOwnField, type OwnField } from './own-fields.js';
import { VERSION_WITH_SHORT_LENGTHS, VERSION_WITH_STREAMS } from './stream-encoder.js';
import type { UnexpiredFields } from './unexpired-fields.js';
import {
  firstExpiryOf,
  VERSION_WITH_FIELD_EXPIRY,
  writeCollection,
  writeLongString,
  writeString,
  writeUnexpiredHash,
} from './value-encoders.js';

/** See `Audience`. */
export type RdbFormat = 'redis-8' | 'redis-7';

/**
 * The header is written before any key is known. Redis goes by the type of a value, not by this number: so a
 * file loads in Redis 7.4 and 8.0 too, unless a stream has producers.
 */
const VERSIONS = { 'redis-8': VERSION_WITH_FIELD_EXPIRY, 'redis-7': VERSION_WITH_STREAMS } as const;

const LIBRARY = 0xf5;
const AUX = 0xfa;
const EXPIRY_MS = 0xfc;
const SELECT = 0xfe;
const END = 0xff;

/** Elements looked at for one of RingKV's own fields. */
const ELEMENTS_IN_FIELD = 1000;

/** Writes an RDB file from its beginning to its end. Databases may come in any order, and again. */
export class RdbWriter {
  /** Keys of which the older format holds less than all, by what it lacks. */
  readonly lacking = { fieldExpiries: 0, producers: 0, readableEntries: 0 };
  private readonly out = new Output();
  private checksum: Buffer | undefined;
  private db = -1;

  constructor(private readonly format: RdbFormat) {
    this.out.raw(`REDIS${String(VERSIONS[format]).padStart(4, '0')}`);
  }

  /** Time to `take`. */
  get isFull(): boolean {
    return this.out.isFull;
  }

  field(name: string, value: string): void {
    this.out.head(AUX, name);
    this.out.string(value);
  }

  ownField(field: OwnField): void {
    this.field(...encodeOwnField(field));
  }

  library(code: string): void {
    this.out.head(LIBRARY, code);
  }

  string(db: number, key: string, expireAt: number, value: string): void {
    this.beforeKey(db, expireAt);
    writeString(this.out, key, value);
  }

  /** Pauses after each slice. */
  *longString(db: number, key: string, expireAt: number, text: Text): Generator<void> {
    this.beforeKey(db, expireAt);
    yield* writeLongString(this.out, key, text);
  }

  /** Pauses every few milliseconds. */
  *collection(
    db: number,
    key: string,
    expireAt: number,
    type: CollectionType,
    elements: Elements,
  ): Generator<void> {
    this.beforeKey(db, expireAt);
    const version = yield* writeCollection(this.out, key, type, elements, this.format);
    if (version === VERSION_WITH_SHORT_LENGTHS) this.lacking.readableEntries++;
    if (this.format === 'redis-8') return;
    if (type === HASH && firstExpiryOf(elements) !== 0) yield* this.fieldExpiries(db, key, elements);
    if (type === STREAM) yield* this.producers(db, key, new Stream(elements));
  }

  /** The same for a large hash of which some fields have expired. At least one must be left. */
  *unexpiredHash(db: number, key: string, expireAt: number, all: UnexpiredFields): Generator<void> {
    this.beforeKey(db, expireAt);
    yield* writeUnexpiredHash(this.out, key, all, this.format);
    if (this.format === 'redis-8' || all.firstExpiry === 0) return;
    this.lacking.fieldExpiries++;
    for (const portion of all.portions()) {
      const fields = portion.flatMap(([name, , time]) => (time === 0 ? [] : [[name, time] as const]));
      if (fields.length > 0) this.ownField({ kind: 'field-expiries', db, key, fields });
      yield;
    }
  }

  /** The bytes so far. */
  *take(): Generator<Buffer> {
    for (const bytes of this.out.take()) {
      this.checksum = crc64(bytes, this.checksum);
      yield bytes;
    }
  }

  /** The last bytes. */
  *end(): Generator<Buffer> {
    this.out.byte(END);
    yield* this.take();
    yield this.checksum!;
  }

  private beforeKey(db: number, expireAt: number): void {
    const { out } = this;
    if (db !== this.db) {
      out.byte(SELECT);
      out.length(db);
      this.db = db;
    }
    if (expireAt === 0) return;
    out.byte(EXPIRY_MS);
    out.time(expireAt);
  }

  private *fieldExpiries(db: number, key: string, elements: Elements): Generator<void> {
    this.lacking.fieldExpiries++;
    for (let at = 0; at < elements.size; at += ELEMENTS_IN_FIELD) {
      const fields = elements
        .slice(at, Math.min(elements.size, at + ELEMENTS_IN_FIELD))
        .map(([name]) => [name, elements.expiryOf(name)] as const)
        .filter(([, expireAt]) => expireAt !== 0);
      if (fields.length > 0) this.ownField({ kind: 'field-expiries', db, key, fields });
      yield;
    }
  }

  private *producers(db: number, key: string, stream: Stream): Generator<void> {
    const { state } = new Producers(stream);
    if (state === undefined) return;
    this.lacking.producers++;
    const head = { kind: 'producers', db, key, seconds: state.seconds, most: state.most } as const;
    this.ownField({ ...head, entries: [] });
    for (const [producer, own] of state.entries) {
      // XIDMPRECORD takes no others.
      const kept = own.filter(([, id]) => stream.entry(id) !== undefined);
      this.ownField({ ...head, entries: kept.map(([name, id]) => [producer, name, idText(id)]) });
      yield;
    }
  }
}
