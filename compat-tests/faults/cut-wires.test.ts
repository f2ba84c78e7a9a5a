import { afterEach, describe, expect, it } from 'vitest';
import { becomes, until } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';

let cluster: WiredCluster;
afterEach(() => cluster.stop());

const UP_EVERYWHERE = /^(?!.*\b(suspect|down)\b)/s;
const TWO_NOT_UP = /(\b(suspect|down)\b.*){2}/s;

describe('a cluster whose wires are cut', () => {
  it('serves on the side of the majority, refuses on the other, and is whole after the heal', async () => {
    cluster = await WiredCluster.start(3, { sloppy: 'no' });
    expect(await cluster.nodes[0].command('SET', 'a', 'before')).toBe('+OK\r\n');
    cluster.wires.part([0], [1, 2]);
    await becomes(cluster.nodes[0], ['KV.NODES'], TWO_NOT_UP);
    await becomes(cluster.nodes[1], ['SET', 'a', 'on the side of two'], /^\+OK/);
    expect(await cluster.nodes[2].command('GET', 'a')).toBe('$18\r\non the side of two\r\n');
    expect(await cluster.nodes[0].command('SET', 'a', 'on the side of one')).toMatch(/^-NOQUORUM/);
    cluster.wires.heal();
    for (const node of [0, 1, 2]) await becomes(cluster.nodes[node], ['KV.NODES'], UP_EVERYWHERE);
    await becomes(cluster.nodes[0], ['SET', 'b', 'after'], /^\+OK/);
    expect(await cluster.nodes[0].command('GET', 'a')).toBe('$18\r\non the side of two\r\n');
  });

  it('suspects a node that can receive but not send', async () => {
    cluster = await WiredCluster.start(3);
    cluster.wires.silence([0], [1, 2]);
    for (const node of [1, 2]) await becomes(cluster.nodes[node], ['KV.NODES'], /suspect|down/);
    cluster.wires.heal();
    for (const node of [0, 1, 2]) await becomes(cluster.nodes[node], ['KV.NODES'], UP_EVERYWHERE);
  });

  it('keeps a restarted node unready until it has reached every live member', async () => {
    cluster = await WiredCluster.start(3);
    const [, other, restarted] = cluster.nodes;
    await restarted.process.stop();
    cluster.wires.part([1], [2]);
    await restarted.start();
    await becomes(cluster.nodes[2], ['KV.NODES'], /\bsuspect\b/);
    expect(await restarted.isReady()).toBe(false);
    cluster.wires.heal();
    await becomes(cluster.nodes[2], ['KV.NODES'], UP_EVERYWHERE);
    await until(() => restarted.isReady());
    // A dead member is not waited for. The node may still be catching up with the live one.
    await Promise.all([other.process.stop('SIGKILL'), restarted.process.stop()]);
    await restarted.start();
    await becomes(cluster.nodes[2], ['KV.NODES'], /\bdown\b/);
    await until(() => restarted.isReady());
  });
});
