import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimSettings } from '../world/sim-instance.js';
import type { SimNode } from '../world/sim-node.js';
import { SimTables } from './sim-tables.js';

const KEYS = Array.from({ length: 300 }, (_, i) => `k${i}`);
const LONG_MS = 120_000;
const PROMISE = 'p'.charCodeAt(0);

/** Three nodes with table files, of which the third has lost its disk and is down. The first leads. */
export class CopyScene extends ThreeNodes {
  readonly ofLeader = new SimTables(this.first);
  readonly ofSource = new SimTables(this.second);
  readonly ofNewcomer = new SimTables(this.third);

  constructor(seed: number, settings: Partial<SimSettings> = {}) {
    super(seed, { gcGraceMs: 2000, sloppy: 'default', ...settings });
    const { world, first, third } = this;
    for (const node of world.nodes) node.crash();
    world.form();
    this.ask(first, `MSET ${KEYS.map((key) => `${key} old`).join(' ')}`);
    third.crash();
    third.loseDisk();
    this.putFirst(first);
    world.runFor(NOTICED_MS);
  }

  /** Starts the newcomer, and runs until it has a third of the files. */
  begin(): this {
    this.third.start();
    this.until('the copy begins', () => this.ofNewcomer.received.size >= 10);
    return this;
  }

  until(what: string, holds: () => boolean): void {
    this.expect(what, String(this.world.runUntil(holds, LONG_MS)), 'true');
  }

  untilCopyIsUsed(): void {
    this.until('the copy is used', () => this.ofNewcomer.copiesUsed > 0);
  }

  /** Runs until the newcomer votes, and checks that it has the same data as the others. */
  end(copiesUsed: number, newcomer: SimNode = this.third, tables = this.ofNewcomer): readonly string[] {
    const { world } = this;
    this.until('all vote', () => world.settled && newcomer.instance?.assembly.voteRecovery.complete === true);
    this.expect('copies used', String(tables.copiesUsed), String(copiesUsed));
    this.expect('links left', String(this.ofLeader.links + this.ofSource.links), '0');
    this.expect('a write to all', this.ask(newcomer, 'KV.AT ALL SET last 1'), 'OK');
    const all = `MGET ${KEYS.join(' ')}`;
    this.expect('its own keys', this.ask(newcomer, `KV.AT ONE ${all}`), this.ask(this.first, all));
    const [own, due] = [newcomer, this.first].map((node) => node.instance?.assembly.records.counts.total(0));
    this.expect('its count', String(own), String(due));
    return this.violations;
  }
}

/** A follower sends the files, clients go on through every node, and repair brings only what is newer. */
export function refill(seed: number): readonly string[] {
  const scene = new CopyScene(seed);
  const { world, third, ofSource } = scene;
  ofSource.readMs = 1000;
  scene.begin();
  for (const [i, node] of world.nodes.entries())
    scene.expect('clients', scene.ask(node, `SET k${i} new`, 'GET k9', 'KV.AT ONE SET k8 new'), 'OK old OK');
  scene.untilCopyIsUsed();
  scene.expect('inherited promises', String(third.disk.rowsOfKind(PROMISE).length), '0');
  scene.end(1);
  scene.expect('files from the leader', String(scene.ofLeader.filesSent), '0');
  scene.expect(
    'few keys are repaired',
    String(third.instance!.assembly.repair.totals().keysReceived < 10),
    'true',
  );
  return scene.violations;
}

/** The source misses a write that the lost disk had confirmed. The copy must not vote without it. */
export function sourceIsBehind(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  const { world, first, second, third } = scene;
  scene.end(1);
  world.network.cutBoth(first.address, second.address);
  scene.expect('the write', scene.ask(first, 'SET k0 new'), 'OK');
  for (const node of [first, third]) node.crash();
  third.loseDisk();
  third.start();
  scene.until('the second copy is used', () => scene.ofNewcomer.copiesUsed === 2);
  world.runFor(20_000);
  scene.expect('without the leader', scene.ask(second, 'GETSET k0 other').split(' ')[0], 'NOQUORUM');
  return scene.violations;
}

export function deleteDuringCopy(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  const { world, first } = scene;
  scene.ofSource.readMs = 1000;
  scene.ask(first, 'DEL k0', 'PEXPIRE k1 100');
  scene.end(1);
  world.runFor(20_000);
  for (const node of world.nodes)
    scene.expect('the keys', scene.ask(node, 'KV.AT ONE MGET k0 k1'), '[nil nil]');
  return scene.violations;
}

/** The newcomer has confirmed the flush, and no peer can tell it again. */
export function flushDuringCopy(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  const { world, first, third } = scene;
  scene.expect('the flush', scene.ask(first, 'FLUSHALL', 'SET k1 new'), 'OK OK');
  scene.until('the copy is complete', () => third.instance!.assembly.tableCopy!.isComplete);
  scene.isolate(third);
  scene.untilCopyIsUsed();
  world.runFor(NOTICED_MS);
  scene.expect('it knows of the flush', String(third.instance!.store.flushedUpTo(0) > 0), 'true');
  world.network.healAll();
  return scene.end(1);
}

/** A read at that level leaves the copy alone, and a write ends it. */
export function levelAllDuringCopy(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  scene.ofSource.readMs = 1000;
  scene.expect('the read', scene.ask(scene.first, 'KV.AT ALL GET k0'), 'old');
  scene.expect('the write', scene.ask(scene.first, 'KV.AT ALL SET k0 new'), 'OK');
  return scene.end(0);
}

/** A wait for the other replica leaves the copy alone, and one for both ends it. */
export function waitDuringCopy(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  scene.ofSource.readMs = 1000;
  scene.expect('one', scene.ask(scene.first, 'SET k0 new', 'WAIT 1 0'), 'OK 1');
  scene.expect('it copies', String(scene.third.instance!.assembly.tableCopy!.isProvisional), 'true');
  scene.expect('both', scene.ask(scene.first, 'SET k1 new', 'WAIT 2 5000'), 'OK 2');
  return scene.end(0);
}

/** The leader does not know that the newcomer copies. */
export function writeToAllDuringCopy(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  scene.first.instance!.node.coordinator.needsReplicas = () => {};
  const isConfirmed = scene.ask(scene.first, 'KV.AT ALL SET thrice 1') === 'OK';
  scene.untilCopyIsUsed();
  const isThere = scene.third.disk.dataRows().some(({ key }) => key.includes('thrice'));
  scene.expect('a confirmed write is missing', String(isConfirmed && !isThere), 'false');
  return scene.end(1);
}

/** The newcomer alone takes a write, and then dies. */
export function writeWhileCutOff(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  const { world, first, third } = scene;
  scene.isolate(third);
  world.runFor(NOTICED_MS);
  scene.expect('the write', scene.ask(third, 'KV.AT ONE SET alone 1'), 'OK');
  third.crash();
  world.network.healAll();
  third.start();
  world.runFor(30_000);
  scene.expect('the write later', scene.ask(first, 'KV.AT ALL GET alone'), '1');
  return scene.end(0);
}

export function powerLosses(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  const { world, second, third, ofSource, ofNewcomer } = scene;
  third.crash(true);
  world.runFor(10_000);
  scene.expect('links for a dead node', String(ofSource.links), '0');
  third.start();
  scene.until('the copy goes on', () => ofNewcomer.received.size >= 20);
  second.crash(true);
  second.start();
  ofSource.filesSent = 0;
  scene.end(1);
  scene.expect('the copy has resumed', String(ofSource.filesSent + scene.ofLeader.filesSent < 25), 'true');
  return scene.violations;
}

export function damagedSource(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  scene.ofSource.isDamaged = true;
  return scene.end(1);
}

export function fullSources(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  for (const tables of [scene.ofSource, scene.ofLeader]) tables.isRoomy = false;
  return scene.end(0);
}

export function otherRelease(seed: number): readonly string[] {
  const scene = new CopyScene(seed);
  scene.third.setup = { ...scene.third.setup, release: '99.0.0' };
  scene.third.start();
  return scene.end(0);
}

/** The lost disk has voted in a round that stays open, because the other two disks are slow. */
export function voteInOpenRound(seed: number): readonly string[] {
  const scene = new CopyScene(seed).begin();
  const { world, first, second, third } = scene;
  const waits = (): boolean => Number.isFinite(third.instance?.assembly.voteRecovery.waitsSinceMs ?? 0);
  scene.end(1);
  world.runFor(NOTICED_MS);
  const { delay } = first.disk;
  for (const { disk } of [first, second]) disk.delay = () => 1500;
  const write = scene.send(first, 'SET k0 new');
  world.runFor(20);
  for (const { disk } of [first, second]) disk.delay = delay;
  third.crash();
  third.loseDisk();
  third.start();
  world.runFor(600);
  scene.expect('it waits for the round', String(waits()), 'true');
  scene.expect('the write', write(), 'OK');
  world.runFor(1000);
  scene.expect('it waits after the round', String(waits()), 'false');
  return scene.end(2);
}
