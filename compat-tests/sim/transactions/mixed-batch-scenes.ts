// Directed runs of a batch whose reads are borrowed while its writes are a transaction.
import { hashTagOfSlot } from '../../../cluster/ring/index.js';
import { NOTICED_MS } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { A, Across, B, ROUNDS_MS } from './scenes.js';

/** A hash tag of a third shard, which the batch only reads. */
export const READ = hashTagOfSlot(10_000);
/** Too many writes to go one after the other. */
export const WRITES = [`INCR ${A}`, `INCR ${B}`, `INCR ${A}other`, `INCR ${B}other`];
const BATCH = [...WRITES, `GET ${READ}`];

/** The read's shard has a lease, and its leader is not the node of the batch. */
export function sceneOfBatch(seed: number): { scene: Across; sender: SimNode; other: SimNode } {
  const scene = new Across(seed, 6);
  // The shards may still split after the last join, which would delay the batch.
  scene.world.runFor(NOTICED_MS);
  scene.world.runUntil(() => scene.world.settled);
  const sender = scene.outsiderOf(READ);
  scene.warm(sender, READ);
  return { scene, sender, other: scene.otherThan(sender) };
}

/** The key of the read changes after its loan, and before the batch's writes are stored. */
export function writtenAfterLoan(seed: number): readonly string[] {
  const { scene, sender, other } = sceneOfBatch(seed);
  const release = scene.hold(sender, 'store', A);
  const batch = scene.begin(sender, ...BATCH);
  scene.expect('the other', scene.ask(other, `INCR ${READ}`, `GET ${A}`), '1 nil');
  scene.warm(other, READ);
  release();
  scene.expect('the batch', batch(), '1 1 1 1 1');
  return scene.violations;
}

/** The read is confirmed, and a transaction on both keys asks for its order before the batch does. */
export function overtakenAfterConfirmation(seed: number): readonly string[] {
  const { scene, sender, other } = sceneOfBatch(seed);
  const release = scene.hold(sender, 'order');
  const batch = scene.begin(sender, ...BATCH);
  const rival = scene.begin(other, 'MULTI', `INCR ${READ}`, `GET ${A}`, 'EXEC');
  release();
  scene.expect('both', `${batch()}; ${rival()}`, '1 1 1 1 nil; OK QUEUED QUEUED [1 1]');
  return scene.violations;
}

/** The read has missed a write, so a walk that shows that write must show the batch's too. */
export function walkAfterConfirmation(seed: number): readonly string[] {
  const { scene, sender, other } = sceneOfBatch(seed);
  const release = scene.hold(sender, 'order');
  const batch = scene.begin(sender, ...BATCH);
  const walk = scene.begin(other, `INCR ${READ}`, 'KEYS {*}');
  scene.world.runFor(3 * ROUNDS_MS);
  release();
  scene.expect('the batch', batch(), '1 1 1 1 nil');
  scene.expect(
    'the walk',
    String(
      [A, B, READ].every((key) =>
        walk()
          .split(/[ [\]]/)
          .includes(key),
      ),
    ),
    'true',
  );
  return scene.violations;
}

/** The same for a search, which has no part. */
export function searchAfterConfirmation(seed: number): readonly string[] {
  const { scene, sender, other } = sceneOfBatch(seed);
  const search = 'FT.SEARCH index @t:{x} NOCONTENT';
  scene.ask(other, 'SELECT 0', 'FT.CREATE index ON HASH SCHEMA t TAG');
  scene.world.runFor(NOTICED_MS);
  scene.ask(other, 'SELECT 0', search);
  scene.warm(sender, READ);
  const release = scene.hold(sender, 'order');
  const batch = scene.begin(sender, 'SELECT 0', `HSET ${A}doc t x`, ...BATCH);
  const found = scene.begin(other, 'SELECT 0', `INCR ${READ}`, search);
  scene.world.runFor(3 * ROUNDS_MS);
  release();
  scene.expect('both', `${batch()}; ${found()}`, `OK 1 1 1 1 1 nil; OK 1 [1 ${A}doc]`);
  return scene.violations;
}

/** The batch's order is late, and no shard gives it up. Its read has missed a write from before an expiry. */
export function expiryAfterConfirmation(seed: number): readonly string[] {
  const { scene, sender, other } = sceneOfBatch(seed);
  for (const { instance } of scene.world.nodes)
    instance!.assembly.transactions.recovery['recover'] = () => {};
  const lifeMs = 13 * ROUNDS_MS;
  scene.ask(other, `SET ${A}lock x PX ${lifeMs}`);
  const release = scene.hold(sender, 'order');
  const batch = scene.begin(sender, `GET ${A}lock`, ...BATCH);
  scene.expect('the other', scene.ask(other, `INCR ${READ}`, `GET ${A}lock`), '1 x');
  scene.world.runFor(lifeMs);
  // Times rise with the order, so this transaction gives the batch a later one.
  scene.ask(other, `MSET ${READ}later 1 ${B}later 1`);
  release();
  scene.expect('the batch', batch(), 'x 1 1 1 1 nil');
  return scene.violations;
}

/** A key expires behind the storing of one part, and another shard is then written before its own part. */
export function expiryBetweenStores(seed: number): readonly string[] {
  const { scene, sender, other } = sceneOfBatch(seed);
  scene.ask(other, `MSETEX 2 ${A}lock x ${READ}twin x PX ${ROUNDS_MS / 2}`);
  const release = scene.hold(sender, 'store', B);
  const batch = scene.begin(sender, ...BATCH, `GET ${A}lock`);
  scene.expect('the other', scene.ask(other, `GET ${READ}twin`, `INCR ${B}`), 'nil 1');
  scene.warm(other, READ);
  release();
  scene.expect('the batch', batch(), '1 2 1 1 nil nil');
  return scene.violations;
}
