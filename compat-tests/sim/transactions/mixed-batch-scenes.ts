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
