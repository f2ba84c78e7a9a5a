import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClusterLevel } from '../../../cluster/ring/index.js';
import { ExecRun } from '../../../server/execution/exec/transactions/exec-run.js';
import { unpackStrings } from '../../../storage/values/index.js';
import { ThreeNodes } from '../unsharded/three-nodes.js';
import { KEYLESS_INCR, keylessAnswerLost, LAST, Shards } from './scenes.js';

describe('a script that declares no key', () => {
  it.each([
    ['alone', [KEYLESS_INCR], '2'],
    ['in a transaction', ['MULTI', KEYLESS_INCR, 'EXEC'], 'OK QUEUED [2]'],
  ])("runs once and gets its reply when its shard's leader dies, %s", (_, lines, due) => {
    expect(keylessAnswerLost(1, lines, due)).toEqual([]);
  });

  it('is served if its first key is another on each node', () => {
    const scene = new Shards(1);
    const untied = vi.spyOn(ExecRun.prototype as unknown as { sendUntied(): void }, 'sendUntied');
    onTestFinished(() => untied.mockRestore());
    const { world } = scene;
    // The key is the tenth of the second, which differs between the nodes' clocks.
    for (const [i, node] of world.nodes.entries()) node.skewMs = 100 * i;
    const script = "EVAL return(redis.call('INCR','t'..math.floor(redis.call('TIME')[2]/1e5))) 0";
    for (const node of world.nodes) {
      world.runFor(1010 - (world.queue.now % 1000));
      expect(scene.ask(node, script)).toMatch(/^[123]$/);
    }
    expect(untied).toHaveBeenCalled();
    const keys = scene.ask(scene.first, 'KEYS t*').slice(1, -1).split(' ');
    expect(keys.reduce((sum, key) => sum + Number(scene.ask(scene.first, `GET ${key}`)), 0)).toBe(3);
  });

  it('can catch the error for a later key in another slot', () => {
    const scene = new Shards(1);
    const script = `EVAL return{redis.call('SET','${LAST}',1),redis.pcall('INCR','b').err} 0`;
    for (const node of scene.world.nodes) expect(scene.ask(node, script)).toMatch(/^.OK .*non local key/);
  });

  it('is sent without its first key while a member has an older version', () => {
    const scene = new ThreeNodes(1, { sharding: 'consensus' }, ClusterLevel.FirstKeys - 1);
    const [, sender] = scene.world.replicasOf(LAST);
    const send = vi.spyOn(
      sender.instance!.node.forwarder as unknown as { send(...args: unknown[]): void },
      'send',
    );
    expect(scene.ask(sender, KEYLESS_INCR)).toBe('1');
    expect(send.mock.calls.map(([, , payload]) => unpackStrings(payload as string)![0])).toEqual(['x']);
  });
});
