import { expect, it } from 'vitest';
import { isHead } from '../body-head.js';
import { TimeScale } from '../hlc-time.js';
import { isTombstone, makeRecord } from '../record.js';
import { isSketch } from '../sketch.js';
import { unitedSketch } from '../sketch-siblings.js';
import { LIST, STRING } from '../version-type.js';
import { haveFieldsExpired, isCounted, standing, visible, written } from '../visible.js';
import { WriterTable, writerId } from '../writers.js';
import { LargeVersion } from './collection-version.js';
import { LargeElements } from './large-elements.js';

it('checking that a large collection exists does not encode it', () => {
  const writers = new WriterTable();
  const writer = writers.index(writerId('0'.repeat(32), 0));
  const element = { writer, hlc: 1, type: STRING, expireAt: 0, payload: 'job' } as const;
  const collection = { context: [writer, 1], elements: LargeElements.of([['a', element]], true) };
  const version = Object.create(LargeVersion.prototype, {
    ...{ writer: { value: writer }, hlc: { value: 1 }, type: { value: LIST }, expireAt: { value: 0 } },
    ...{ collection: { value: collection }, writers: { value: writers } },
    payload: {
      get: () => {
        throw new Error('encoded');
      },
    },
  }) as LargeVersion;
  const record = makeRecord([writer, 1], [version]);
  expect(visible(record, 0, writers)).toBe(version);
  expect(standing(record, writers)).toBe(version);
  expect(written(record.siblings)).toEqual([version]);
  expect(unitedSketch(record.siblings, new TimeScale())).toBe(undefined);
  for (const isMeant of [isHead, isCounted, isSketch]) expect(isMeant(version)).toBe(false);
  expect(isTombstone(record) || haveFieldsExpired(version, 0)).toBe(false);
});
