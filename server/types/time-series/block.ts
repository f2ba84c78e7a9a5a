import type { Summary } from './aggregators.js';
import { countField, doubleField, Fields, timeField } from './fields.js';
import { CHUNK, TAIL } from './layout.js';
import { packed, unpacked } from './packing.js';
import { noSamples, type Sample, type Samples } from './samples.js';
import type { Time } from './time.js';

/** A run of samples with rising times: a chunk, or the tail. It holds at least one. */
export interface Block {
  readonly name: string;
  readonly first: Time;
  readonly last: Time;
  readonly count: number;
  /** The stored bytes. */
  readonly bytes: number;
  /** Only chunks have one. */
  readonly summary: Summary | undefined;
  /** Returns new arrays, which the caller may change. */
  samples(): Samples;
}

/** An add rewrites the tail, so it stays short. With more samples than this, they are sealed into a chunk. */
export const TAIL_SAMPLES = 32;
const SAMPLE_BYTES = 16;

export function chunkName(first: Time): string {
  return CHUNK + timeField(first);
}

export function encodeChunk(samples: Samples): string {
  let nans = 0;
  let sum = 0;
  let least = Number.POSITIVE_INFINITY;
  let greatest = Number.NEGATIVE_INFINITY;
  for (const value of samples.values) {
    if (Number.isNaN(value)) nans++;
    else sum += value;
    if (value < least) least = value;
    if (value > greatest) greatest = value;
  }
  const { times } = samples;
  const counts = countField(times.length) + countField(nans);
  const summary = doubleField(sum) + doubleField(least) + doubleField(greatest);
  return [counts, timeField(times[times.length - 1]), summary, packed(samples)].join('');
}

export function encodeTail({ times, values }: Samples): string {
  let payload = '';
  for (let i = 0; i < times.length; i++) payload += timeField(times[i]) + doubleField(values[i]);
  return payload;
}

export function countInTail(payload: string): number {
  return payload.length / SAMPLE_BYTES;
}

export function lastInTail(payload: string): Sample {
  const fields = new Fields(payload, payload.length - SAMPLE_BYTES);
  return { time: fields.time(), value: fields.double() };
}

/** Splits the tail into the samples before this time, and the others. */
export function splitTail(payload: string, time: Time): [before: string, rest: string] {
  let at = payload.length;
  while (at > 0 && new Fields(payload, at - SAMPLE_BYTES).time() >= time) at -= SAMPLE_BYTES;
  return [payload.slice(0, at), payload.slice(at)];
}

export function blockOf(name: string, payload: string): Block {
  return name === TAIL ? tailOf(payload) : chunkOf(name, payload);
}

function chunkOf(name: string, payload: string): Block {
  const fields = new Fields(payload);
  const count = fields.count();
  const nans = fields.count();
  return {
    name,
    first: new Fields(name, CHUNK.length).time(),
    last: fields.time(),
    count,
    bytes: payload.length,
    summary: {
      count: count - nans,
      nans,
      sum: fields.double(),
      least: fields.double(),
      greatest: fields.double(),
    },
    samples: () => unpacked(payload, fields.at, count),
  };
}

export function tailOf(payload: string): Block {
  return {
    name: TAIL,
    first: new Fields(payload).time(),
    last: lastInTail(payload).time,
    count: countInTail(payload),
    bytes: payload.length,
    summary: undefined,
    samples() {
      const samples = noSamples();
      for (const fields = new Fields(payload); !fields.isAtEnd;) {
        samples.times.push(fields.time());
        samples.values.push(fields.double());
      }
      return samples;
    },
  };
}
