import type { Call, Value } from './spec.js';

/** The bytes of a string. A long one reads only the chunks of each slice. Offsets are not negative. */
export interface Text {
  readonly length: number;
  slice(start: number, end: number): string;
}

/** Tests make it smaller. */
export const TEXT_STEP = { bytes: 256 * 1024 };

/** A missing key counts as an empty string. */
export function textIn(value: Value | undefined): Text {
  return value?.chunks ?? value?.payload ?? '';
}

/** The byte at an offset; 0 behind the end. */
export function byteIn(text: Text, offset: number): number {
  return text.slice(offset, offset + 1).charCodeAt(0) || 0;
}

/** The bytes from `start` up to `end` in slices, each with its offset. */
export function* slicesOf(text: Text, start: number, end: number): Generator<readonly [string, number]> {
  for (let at = start; at < end; at += TEXT_STEP.bytes)
    yield [text.slice(at, Math.min(end, at + TEXT_STEP.bytes)), at];
}

/** Replies with these bytes of a string. Those of a long one are read as the client takes them. */
export function replyWithSlice(call: Call, text: Text, start: number, upTo: number): void {
  const { reply } = call;
  const end = Math.min(upTo, text.length);
  if (typeof text === 'string' || end - start <= TEXT_STEP.bytes) return reply.bulk(text.slice(start, end));
  function* steps(): Generator<void> {
    reply.raw(`$${end - start}\r\n`);
    for (const [slice] of slicesOf(text, start, end)) yield reply.raw(slice);
    reply.raw('\r\n');
  }
  call.replyFromText(end - start, steps());
}

/** Longer than any number or HyperLogLog. */
const SHORT_BYTES = 64 * 1024;

/** The payload, for a command that takes only short strings. Of a long string it is enough to be rejected. */
export function shortText(value: Value): string {
  return value.chunks?.slice(0, SHORT_BYTES) ?? value.payload;
}
