import { expect, it } from 'vitest';
import { SessionBench } from './session.test-support.js';

it('after a change of members, a command waits for the earlier ones, which it could overtake', () => {
  const bench = new SessionBench();
  const { decoder, session, started, topology } = bench;
  decoder.push(Buffer.from('SET k a\r\nSET k b\r\n'));
  session.pump();
  expect(bench.values).toEqual(['a', 'b']);
  topology.membershipVersion++;
  decoder.push(Buffer.from('SET k c\r\n'));
  session.pump();
  expect(bench.values).toEqual(['a', 'b']);
  started[0].finish(null);
  session.pump();
  expect(bench.values).toEqual(['a', 'b']);
  started[1].finish(null);
  session.pump();
  expect(bench.values).toEqual(['a', 'b', 'c']);
});

it('a command that was held up is judged by the time at which it begins: its expiry, and whether the node was asleep', () => {
  const bench = new SessionBench();
  bench.paused = true;
  bench.decoder.push(Buffer.from('SET k a PX 500\r\n'));
  bench.session.pump();
  bench.now = 700;
  bench.paused = false;
  bench.session.pump();
  expect(bench.started).toMatchObject([{ now: 700, command: { startedAt: 700 } }]);
});

it('a write that the forwarder would hold waits for those before it: it may take another way afterwards', () => {
  const bench = new SessionBench();
  const { decoder, session, started, forwarder } = bench;
  decoder.push(Buffer.from('SET k a\r\n'));
  session.pump();
  forwarder.holdsAny = true;
  decoder.push(Buffer.from('SET k b\r\n'));
  session.pump();
  expect(bench.values).toEqual(['a']);
  started[0].finish(null);
  session.pump();
  expect(bench.values).toEqual(['a', 'b']);
});

it('a pipeline has only half as many reads under way as fit into memory-limit if every value is long', () => {
  const bench = new SessionBench();
  const { decoder, session, started } = bench;
  bench.settings.maxPipeline = 1000;
  decoder.push(Buffer.from('GET k\r\n'.repeat(200)));
  session.pump();
  expect(started).toHaveLength(58);
  const { woken } = bench;
  for (const call of started.slice(0, 10)) call.finish(null);
  expect(bench.woken).toBeGreaterThan(woken);
  session.pump();
  expect(started).toHaveLength(68);
});
