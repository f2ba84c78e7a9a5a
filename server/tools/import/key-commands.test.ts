import { expect, it } from 'vitest';
import { hashOf } from '../../../storage/values/collections/element.js';
import { LIST, SET } from '../../../storage/values/version-type.js';
import { inPieces } from './key-commands.js';

const NAMES = Array.from({ length: 5000 }, (_, i) => `member ${i}`);

function written(command: string, value: Parameters<typeof inPieces>[1]): string[] {
  const commands = [...inPieces('key', value, 0)].flatMap((step) => step.commands);
  return commands.flatMap(([name, , ...rest]) => (name === command ? rest : []));
}

it('a large set is written in the order of its pages, and a list in its own', () => {
  const byHash = NAMES.toSorted((a, b) => hashOf(a, false) - hashOf(b, false));
  expect(written('SADD', { type: SET, elements: NAMES.map((name) => [name, '']) })).toEqual(byHash);
  expect(written('RPUSH', { type: LIST, elements: NAMES.map((name) => ['', name]) })).toEqual(NAMES);
});
