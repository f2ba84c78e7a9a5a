import { simulate } from '../simulation.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import { listingPlan } from '../walks/listing-plan.js';
import type { Scene } from '../walks/scenes.js';
import type { SimNode } from '../world/sim-node.js';
import { withNewPrefixes } from './prefix-plan.js';
import { useShortRehashSteps } from './short-steps.js';

const JOBS = Array.from({ length: 200 }, (_, i) => `uj:${i}`);
/** Puts all jobs into slot 0, so that they move behind any walk that goes slot by slot. */
const PREFIXES = 'uj:';

/** A run of `--listings --prefixes` on three nodes. */
export const judgedListings: Scene = (seed) =>
  simulate(withNewPrefixes(listingPlan({ seed, nodes: 3, minutes: 0.1 }))).violations;

function inShortSteps(play: (scene: ThreeNodes) => void): Scene {
  return (seed) => {
    const undo = useShortRehashSteps();
    try {
      const scene = new ThreeNodes(seed, { maxHintsBytes: 0 });
      play(scene);
      return scene.violations;
    } finally {
      undo();
    }
  };
}

function fill(scene: ThreeNodes): void {
  scene.ask(scene.first, `MSET ${JOBS.map((job) => `${job} v`).join(' ')}`, 'DEL begun');
  scene.world.runFor(NOTICED_MS);
}

/** Keeps the node's walk from starting. Returns what lets it go on. */
function holdWalk({ instance }: SimNode): () => void {
  const { rehash } = instance!.assembly.records;
  const { tick } = rehash;
  rehash.tick = () => {};
  return () => {
    rehash.tick = tick;
  };
}

/** Keys that no cache holds are read and written before the walk has moved them. */
export const keysBeforeWalk = inShortSteps((scene) => {
  const { world, first } = scene;
  fill(scene);
  for (const node of world.nodes) node.crash();
  for (const node of world.nodes) node.start();
  world.runFor(NOTICED_MS);
  const releases = world.nodes.map(holdWalk);
  scene.ask(first, `KV.PREFIXES SET ${PREFIXES}`);
  world.runFor(NOTICED_MS);
  scene.expect('the commands', scene.ask(first, 'GET uj:1', 'APPEND uj:2 w', 'DEL uj:3'), 'v 2 1');
  for (const release of releases) release();
  world.runFor(NOTICED_MS);
  scene.expect('afterwards', scene.ask(first, 'MGET uj:1 uj:2 uj:3', 'DBSIZE'), '[v vw nil] 199');
});

/** The keys move behind the cursor of a scan. */
export const scanAcrossChange = inShortSteps((scene) => {
  const { first, second } = scene;
  const found = new Set<string>();
  const page = (from: string): string => {
    const [next, ...keys] = scene.ask(second, `SCAN ${from} COUNT 20`).match(/[^[\] ]+/g)!;
    for (const key of keys) found.add(key);
    return next;
  };
  fill(scene);
  let cursor = page('0');
  while (found.size < JOBS.length / 2) cursor = page(cursor);
  scene.ask(first, `KV.PREFIXES SET ${PREFIXES}`);
  scene.world.runFor(NOTICED_MS);
  while (cursor !== '0') cursor = page(cursor);
  scene.expect('the keys found', String(found.size), String(JOBS.length));
});

const SCAN_LOOP = `
local cursor, found, pages = '0', 0, 0
repeat
  local page = redis.call('scan', cursor, 'match', 'uj:*', 'type', 'string', 'count', 7)
  cursor, found, pages = page[1], found + #page[2], pages + 1
until cursor == '0'
redis.call('set', KEYS[1], found)
return {found, pages > 20 and 'paged'}`;

/** Scripts and transactions that scan hold all keys, so they must not wait for the walk. */
export const scansThatHoldKeys = inShortSteps((scene) => {
  const { world, first, second } = scene;
  fill(scene);
  scene.ask(first, 'SADD uj:set a');
  const releases = world.nodes.map(holdWalk);
  scene.ask(first, `KV.PREFIXES SET ${PREFIXES}`);
  world.runFor(NOTICED_MS);
  scene.ask(first, 'APPEND uj:3 w');
  const step = "EVAL return{redis.call('incr',KEYS[1]),redis.call('scan',ARGV[1])} 1 n";
  const steps = scene.ask(second, `${step} 0`, `${step} 1`, `${step} 2`);
  scene.expect('single steps', steps, '[1 [1 []]] [2 [2 []]] [3 [1 []]]');
  const transaction = scene.ask(second, 'MULTI', 'INCR n', 'SCAN 0 COUNT 1000000 TYPE set', 'EXEC');
  scene.expect('a transaction', transaction, 'OK QUEUED QUEUED [4 [0 [uj:set]]]');
  scene.expect('a loop', scene.sendCommands(second, [['EVAL', SCAN_LOOP, '1', 'n']])(), '[200 paged]');
  for (const release of releases) release();
});

/** The client of a check is killed while that waits for the walk. */
export const checkOfKilledClient = inShortSteps((scene) => {
  const { world, first } = scene;
  fill(scene);
  const release = holdWalk(first);
  scene.ask(first, `KV.PREFIXES SET ${PREFIXES}`);
  scene.send(first, 'KV.PREFIXES CHECK a:');
  world.runFor(NOTICED_MS);
  scene.ask(first, 'CLIENT KILL TYPE normal');
  world.runFor(NOTICED_MS);
  release();
  scene.expect('the node', scene.ask(first, 'GET uj:1'), 'v');
});

/** A disk fills before the walk has ended. */
export const walkOnFullDisk = inShortSteps((scene) => {
  const { world, first, second } = scene;
  fill(scene);
  const release = holdWalk(second);
  scene.ask(first, `KV.PREFIXES SET ${PREFIXES}`);
  world.runFor(NOTICED_MS);
  second.disk.full = true;
  release();
  world.runFor(NOTICED_MS);
  scene.expect('the scan', scene.ask(second, 'SCAN 0').split(' ')[0], 'MISCONF');
  second.disk.full = false;
  world.runFor(3 * NOTICED_MS);
  scene.expect('later', scene.ask(second, 'SCAN 0 COUNT 1000 MATCH uj:7'), '[0 [uj:7]]');
});

/** A node that has missed the keys takes the lead, while the only other copy of them is moving. */
export const catchUpDuringWalk = inShortSteps((scene) => {
  const { world, first, second, third } = scene;
  second.crash();
  world.runFor(NOTICED_MS);
  fill(scene);
  third.disk.delay = () => 10;
  const release = holdWalk(third);
  scene.ask(first, `KV.PREFIXES SET ${PREFIXES}`);
  world.runFor(NOTICED_MS);
  first.crash();
  second.start();
  world.runUntil(
    () => second.instance?.node.ready === true && second.instance.node.topology.liveReplicas(0) === 2,
  );
  release();
  scene.putFirst(second);
  let size = scene.ask(second, 'DBSIZE');
  for (let tries = 0; tries < 5 && !/^\d/.test(size); tries++) size = scene.ask(second, 'DBSIZE');
  scene.expect('the size', size, String(JOBS.length));
});
