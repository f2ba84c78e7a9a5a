import { expect, it, onTestFinished, vi } from 'vitest';
import { ClusterLevel } from '../../../cluster/ring/index.js';
import { hunt } from '../mutants/hunt.js';
import { rangeMutants } from './range-mutants.js';
import { filled, MANY, manyDeleted } from './range-scenes.js';
import { KEYS } from './scenes.js';

for (const { name } of rangeMutants)
  it(`${name} is found, in a scene that passes without it`, {
    tags: /ring|fallback/.test(name) ? ['long'] : [],
  }, () => {
    expect(hunt(name, 1)).toMatchObject({ seed: 1, without: '' });
  });

it.each(['shards', 'Dynamo'] as const)('tombstones are collected by range: %s', (layout) => {
  expect(manyDeleted(1, layout)).toEqual([]);
});

it('tombstones are listed while a member may run an older version', () => {
  const { RangeClaims } = ClusterLevel;
  Object.assign(ClusterLevel, { RangeClaims: Number.POSITIVE_INFINITY });
  onTestFinished(() => void Object.assign(ClusterLevel, { RangeClaims }));
  const scene = filled(1, 'unsharded', MANY);
  scene.forget(scene.world.nodes[0], MANY);
  expect([scene.byRange, scene.violations]).toEqual([0, []]);
});

it('tombstones are listed while a member that is no replica cannot trust its Merkle trees', () => {
  const scene = filled(1, 'shards', KEYS);
  const replicas = scene.world.replicasOf(KEYS[0]);
  const other = scene.world.nodes.find((node) => !replicas.includes(node))!;
  vi.spyOn(other.instance!.assembly.records.recounter, 'isRight', 'get').mockReturnValue(false);
  scene.forget(replicas[0], KEYS);
  expect([scene.byRange, scene.violations]).toEqual([0, []]);
});
