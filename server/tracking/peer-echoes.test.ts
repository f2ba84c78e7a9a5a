import { expect, it } from 'vitest';
import { PeerEchoes } from './peer-echoes.js';

it("passes a peer's report on only if this node does not apply the change", () => {
  const echoes = new PeerEchoes();
  echoes.noteApplied('before');
  for (const key of ['before', 'after', 'never']) expect(echoes.absorbs(key)).toBe(true);
  expect([...echoes.takeOverdue(500)]).toEqual([]);
  echoes.noteApplied('after');
  expect([...echoes.takeOverdue(1000)]).toEqual(['never']);
  echoes.absorbs('before');
  expect([1500, 2000, 2500].flatMap((ms) => [...echoes.takeOverdue(ms)])).toEqual(['before']);
});
