// The module type `CMSk-TYPE` in a dump or an RDB file.

import { Damage, type ModuleData, type ModuleOutput } from '../../services/data-types/index.js';
import { type Text, UNMETERED, windowOf } from '../../services/table/index.js';
import { COUNTER_BYTES, encodeHeader, HEADER_BYTES, lengthFor, Sketch } from './sketch.js';

export const ENCODING = 0;

export function readSketch(data: ModuleData): string {
  const [width, depth, total, counters] = [data.unsigned(), data.unsigned(), data.bits(), data.string()];
  if (counters === '' || counters.length !== width * depth * COUNTER_BYTES)
    throw new Damage('its count-min sketch has the wrong number of counters');
  const length = lengthFor({ width, depth });
  return (encodeHeader({ width, depth }, total) + counters).padEnd(length, '\0');
}

export function writeSketch(out: ModuleOutput, payload: Text): void {
  const { width, depth, total, end } = new Sketch(payload, UNMETERED);
  out.unsigned(width, depth, total);
  out.string(windowOf(payload, HEADER_BYTES, end - HEADER_BYTES));
}
