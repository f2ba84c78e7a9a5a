import { expect, it } from 'vitest';
import { SingleMaster } from './single-master.js';

it("a replica's lag is the age of its oldest hint or missing vote", () => {
  const instances = [0, 1, 2, 3].map((member) => ({ member, host: 'h', port: member, isUp: true }));
  const view = { instances, self: instances[0], primary: instances[0], isDown: false };
  const topology = { members: [...'abcd'].map((name) => ({ name })), filling: [], voteless: new Set([3]) };
  const cluster = {
    node: { topology, addPart: () => {} },
    handoff: {
      figures: () => [
        { target: 'b', count: 1, oldestMs: 3000 },
        { target: 'd', count: 0, oldestMs: 0 },
      ],
    },
    registers: { waitsFor: (member: number) => (member === 2 ? 2500 : 0) },
  };
  const monitor = { markUsed: () => {}, refresh: () => view };
  const listener = { clients: new Map(), dismiss: () => {}, expel: () => {} };
  const roles = new SingleMaster(monitor as never, cluster as never, listener, () => 10_000);
  expect(roles.tell({ localAddress: 'h:0' } as never)).toMatchObject({
    replicas: [{ lagSeconds: 7, isSyncing: false }, { lagSeconds: 2 }, { lagSeconds: 0, isSyncing: true }],
  });
});
