import { expect, it } from 'vitest';
import type { Node } from '../../../cluster/node/node.js';
import { SessionBench } from '../../connections/net/session.test-support.js';
import { Executor } from './executor.js';

it('a command inside KV.AT passes its start time to the check for a suspended node', () => {
  const bench = new SessionBench();
  const times: number[] = [];
  const refusal = (elapsedMs: number): string => {
    times.push(elapsedMs);
    return 'OVERLOADED';
  };
  const executor = new Executor(bench.server, { ready: true, refusal } as unknown as Node, () => null);
  bench.now = 5000;
  executor.execute(bench.client, ['SET', 'k', 'v'], 1, () => {});
  expect(times).toEqual([5000]);
});
