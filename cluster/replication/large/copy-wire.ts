import type { DataKey } from '../../../storage/records/index.js';
import { fnv1a, SLOTS } from '../../../storage/values/index.js';
import { type FrameReader, type FrameWriter, Message } from '../../rpc/index.js';
import type { Range } from './ranges.js';

/** What a `CopyAsk` wants. The numbers are on the wire: frozen. */
export const Step = {
  /** Keep your record as it is now, and judge these ranges. */
  Begin: 0,
  Ranges: 1,
  /** Go on to your present record, and send what has changed. */
  Newer: 2,
  /** More of these changes. */
  More: 3,
  End: 4,
} as const;

/** How a version of the record is told in a `CopyTold`. The numbers are on the wire: frozen. */
export const Form = { Copied: 0, Change: 1, Whole: 2 } as const;

/** number:u32 turn:u32 step:u8 db:u8 slot:u16 key isLast:u8 ranges:u16, then of each flags:u8 from? to? a:u32 b:u32 */
export interface CopyAsk {
  /** The asker's number for the copy. */
  readonly number: number;
  /** The questions before this one. Each builds on their answers, so none may be taken twice or be missing. */
  readonly turn: number;
  readonly step: number;
  readonly key: DataKey;
  /** The asker has no other open range. */
  readonly isLast: boolean;
  readonly ranges: readonly Range[];
}

/** A version, encoded as a record or a change that has the whole record's context. */
export interface ToldVersion {
  readonly form: number;
  readonly bytes: Buffer;
}

/** number:u32 turn:u32 loan:u32 isFailed:u8 verdicts:u16, then each:u8; hasNext:u8 next? length:u32 change isEnd:u8 versions:u16, then of each form:u8 length:u32 bytes */
export interface CopyTold {
  readonly number: number;
  readonly turn: number;
  /** The source's number for the record that it keeps. All answers of a copy have the same. */
  readonly loan: number;
  readonly isFailed: boolean;
  /** See `Judged`. */
  readonly verdicts: readonly number[];
  readonly next: string | undefined;
  /** The head of the largest collection, and some elements. Empty: the record has no large collection. */
  readonly change: Buffer;
  /** With the last of the elements: all versions of the record. */
  readonly versions: readonly ToldVersion[] | undefined;
}

const HAS_FROM = 1;
/** It begins where the range before it ends. */
const FOLLOWS = 2;
const HAS_TO = 4;
const IS_FINE = 8;

export function writeCopyAsk(out: FrameWriter, { number, turn, step, key, isLast, ranges }: CopyAsk): void {
  out.begin();
  out.u8(Message.CopyAsk);
  out.u32(number);
  out.u32(turn);
  out.u8(step);
  out.u8(key.db);
  out.u16(key.slot);
  out.latin1(key.key);
  out.u8(Number(isLast));
  out.u16(ranges.length);
  for (const [i, { from, to, a, b, isFine }] of ranges.entries()) {
    const start = from === undefined ? 0 : from === ranges[i - 1]?.to ? FOLLOWS : HAS_FROM;
    out.u8(start | (to === undefined ? 0 : HAS_TO) | (isFine ? IS_FINE : 0));
    if (start === HAS_FROM) out.latin1(from!);
    if (to !== undefined) out.latin1(to);
    out.u32(a);
    out.u32(b);
  }
  out.end();
}

/** undefined: it is garbled. */
export function readCopyAsk(body: FrameReader): CopyAsk | undefined {
  const [number, turn] = [body.u32(), body.u32()];
  const [step, db, slot, key] = [body.u8(), body.u8(), body.u16(), body.latin1()];
  const isLast = body.u8() === 1;
  const ranges: Range[] = [];
  for (let left = body.u16(); left > 0 && body.ok; left--) {
    const flags = body.u8();
    const from = flags & HAS_FROM ? body.latin1() : flags & FOLLOWS ? ranges.at(-1)?.to : undefined;
    const to = flags & HAS_TO ? body.latin1() : undefined;
    ranges.push({ from, to, a: body.u32(), b: body.u32(), isFine: (flags & IS_FINE) !== 0 });
  }
  if (!body.finished || slot >= SLOTS || step > Step.End) return undefined;
  return { number, turn, step, key: { db, slot, key, hash: fnv1a(key) }, isLast, ranges };
}

export function writeCopyTold(out: FrameWriter, told: CopyTold): void {
  const { number, turn, loan, isFailed, verdicts, next, change, versions } = told;
  out.begin();
  out.u8(Message.CopyTold);
  out.u32(number);
  out.u32(turn);
  out.u32(loan);
  out.u8(Number(isFailed));
  out.u16(verdicts.length);
  for (const verdict of verdicts) out.u8(verdict);
  out.u8(Number(next !== undefined));
  if (next !== undefined) out.latin1(next);
  out.u32(change.length);
  out.bytes(change);
  out.u8(Number(versions !== undefined));
  out.u16(versions?.length ?? 0);
  for (const { form, bytes } of versions ?? []) {
    out.u8(form);
    out.u32(bytes.length);
    out.bytes(bytes);
  }
  out.end();
}

/** undefined: it is garbled. Its `change` is valid only as long as the message. */
export function readCopyTold(body: FrameReader): CopyTold | undefined {
  const [number, turn, loan] = [body.u32(), body.u32(), body.u32()];
  const isFailed = body.u8() === 1;
  const verdicts = [...body.bytes(body.u16())];
  const next = body.u8() === 1 ? body.latin1() : undefined;
  const change = body.bytes(body.u32());
  const isEnd = body.u8() === 1;
  const versions: ToldVersion[] = [];
  for (let left = body.u16(); left > 0 && body.ok; left--)
    versions.push({ form: body.u8(), bytes: Buffer.from(body.bytes(body.u32())) });
  if (!body.finished) return undefined;
  return { number, turn, loan, isFailed, verdicts, next, change, versions: isEnd ? versions : undefined };
}
