import { describe, expect, it } from 'vitest';
import { answersLost } from './step-scenes.js';
import { ThreeNodes } from './three-nodes.js';

// The scenes of mutants are played in `mutants/hunt.test.ts`, with the mistake and without.
describe('a step whose coordinator dies before it has answered is applied once, and gets its reply', () => {
  it.each<[string, string[], string, [string, string]]>([
    ['a script that declares no key', ["EVAL return(redis.call('INCR','n')) 0"], '1', ['GET n', '1']],
    ['a transaction', ['MULTI', 'INCR n', 'LPOP jobs', 'EXEC'], 'OK QUEUED QUEUED [1 a]', ['LLEN jobs', '1']],
    ['a blocking pop', ['BLPOP jobs 0'], '[jobs a]', ['LLEN jobs', '1']],
    ['a pipeline', ['LPOP jobs', 'INCR n', 'RENAME jobs done', 'INCR n'], 'a 1 OK 2', ['LLEN done', '1']],
  ])('%s', (_, pipeline, due, check) => {
    expect(answersLost(pipeline, due, check)(1)).toEqual([]);
  });
});

it('answers a transaction with a MIGRATE of no keys', () => {
  const scene = new ThreeNodes(1);
  expect(scene.ask(scene.first, 'MULTI', 'MIGRATE nowhere 1  0 100 KEYS', 'EXEC')).toBe('OK QUEUED [NOKEY]');
});
