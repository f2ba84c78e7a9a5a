import { beforeEach, describe, expect, it, type MockInstance, onTestFinished, vi } from 'vitest';
import { ExecRun } from '../../../server/execution/exec/transactions/exec-run.js';
import { ThreeNodes } from '../unsharded/three-nodes.js';
import {
  countIn,
  DRAWN_KEYS,
  drawnFirstKeys,
  KEYLESS_INCR,
  keylessAnswerLost,
  keyOfAnotherShard,
  LAST,
  Shards,
} from './scenes.js';

function spyOnUntied(): MockInstance {
  const untied = vi.spyOn(ExecRun.prototype as unknown as { sendUntied(): void }, 'sendUntied');
  onTestFinished(() => untied.mockRestore());
  return untied;
}

describe('a script that declares no key', () => {
  // The real CPU time would make the keys from `os.clock` differ between runs.
  beforeEach(() => {
    let user = 0;
    const usage = vi
      .spyOn(process, 'cpuUsage')
      .mockImplementation(() => ({ user: ++user * 1000, system: 0 }));
    return () => usage.mockRestore();
  });

  it.each([
    ['alone', [KEYLESS_INCR], '2'],
    ['in a transaction', ['MULTI', KEYLESS_INCR, 'EXEC'], 'OK QUEUED [2]'],
  ])("runs once and gets its reply when its shard's leader dies, %s", (_, lines, due) => {
    expect(keylessAnswerLost(1, lines, due)).toEqual([]);
  });

  it.each(Object.entries(DRAWN_KEYS))('runs once, as a step, if its first key comes from %s', (_, key) => {
    const untied = spyOnUntied();
    expect(drawnFirstKeys(1, key)).toEqual([]);
    expect(untied).not.toHaveBeenCalled();
  });

  it.each(Object.entries(DRAWN_KEYS))('is served in Dynamo mode if its first key comes from %s', (_, key) => {
    expect(drawnFirstKeys(1, key, new ThreeNodes(1, { sharding: 'dynamo' }))).toEqual([]);
  });

  it("is refused by a register that is not its key's", () => {
    expect(keyOfAnotherShard(1)).toEqual([]);
  });

  it('takes the key that RANDOMKEY gave it', () => {
    const untied = spyOnUntied();
    const scene = new Shards(1, 4);
    for (let i = 0; i < 30; i++) scene.ask(scene.first, `SET key${i} 1`);
    const script = "EVAL return(redis.call('INCR',redis.call('RANDOMKEY'))) 0";
    for (const node of [...scene.world.nodes, ...scene.world.nodes])
      expect(scene.ask(node, script)).toMatch(/^\d$/);
    expect(untied).not.toHaveBeenCalled();
  });

  it("gets Redis's numbers after math.randomseed", () => {
    const script = "EVAL math.randomseed(7)redis.call('SET','a',1)return(math.random(1e6)) 0";
    const [sharded, unsharded] = [new Shards(1), new ThreeNodes(1)];
    expect(sharded.ask(sharded.second, script)).toBe(unsharded.ask(unsharded.first, script));
  });

  it('stays a step if the clocks differ a little', () => {
    const untied = spyOnUntied();
    const scene = new Shards(1);
    for (const [i, node] of scene.world.nodes.entries()) node.skewMs = 100 * i;
    for (const node of scene.world.nodes)
      for (let i = 0; i < 8; i++) expect(scene.ask(node, countIn(DRAWN_KEYS.TIME))).toMatch(/^\[[12] k\d+]$/);
    expect(untied).not.toHaveBeenCalled();
  });

  it("is served by one node's clock if the clocks disagree", () => {
    const untied = spyOnUntied();
    const scene = new Shards(1);
    // A larger offset would exceed max-clock-drift, and the node would be kept out.
    for (const node of scene.world.nodes.slice(1)) node.skewMs = 400;
    for (const node of scene.world.nodes)
      for (let i = 0; i < 8; i++) expect(scene.ask(node, countIn(DRAWN_KEYS.TIME))).toMatch(/^\[[12] k\d+]$/);
    expect(untied).toHaveBeenCalled();
  });

  it.each([
    ['a fixed key', `'${LAST}'`],
    ['a key of each second', "'k'..t[1]"],
    ['a key of each millisecond', "'k'..t[1]..t[2]"],
  ])('gets a recent time and a whole expiry for %s after it has waited for a failover', (_, key) => {
    const scene = new Shards(1, 4);
    const { world } = scene;
    const [leader] = world.replicasOf(LAST);
    const sender = world.nodes.find((node) => node !== leader)!;
    const body = `redis.call('SET',${key},1,'PX',60000)return{t[1]*1e3+t[2]/1e3,${key}}`;
    const script = `EVAL return(function(t)${body}end)(redis.call('TIME')) 0`;
    const nowMs = (): number => sender.clock!.now();
    // Each call has another key, so some of them go to the frozen leader.
    let longestMs = 0;
    for (let i = 0; i < 20 && longestMs < 350; i++) {
      world.runFor(1000);
      leader.freeze();
      const begunMs = nowMs();
      const [time, name] = scene.ask(sender, script).slice(1, -1).split(' ');
      longestMs = nowMs() - begunMs;
      expect(nowMs() - Number(time)).toBeLessThan(300);
      leader.thaw();
      expect(Number(scene.ask(sender, `PTTL ${name}`))).toBeGreaterThan(59_000);
      world.runFor(5000);
    }
    expect(longestMs).toBeGreaterThanOrEqual(350);
  });

  it('lets no two calls win a lock that expires with its millisecond', () => {
    const scene = new Shards(1, 4);
    const body = "return(redis.call('SET','k'..ms,1,'NX','PXAT',ms+1)and(ms))";
    const ms = "(function(t)return(t[1]*1e3+t[2]/1e3)end)(redis.call('TIME'))";
    const script = `EVAL return(function(ms)${body}end)(${ms}) 0`;
    const sent = Array.from({ length: 24 }, (_, i) => scene.send(scene.world.nodes[i % 4], script));
    const won = sent.map((reply) => reply()).filter((reply) => reply !== 'nil');
    expect(won.join(' ')).toMatch(/^[\d ]+$/);
    expect(won.length).toBeLessThan(sent.length);
    expect(new Set(won).size).toBe(won.length);
  });

  it('can catch the error for a later key in another slot', () => {
    const scene = new Shards(1);
    const script = `EVAL return{redis.call('SET','${LAST}',1),redis.pcall('INCR','b').err} 0`;
    for (const node of scene.world.nodes) expect(scene.ask(node, script)).toMatch(/^.OK .*non local key/);
  });
});
