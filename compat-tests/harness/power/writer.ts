// `node writer.js FOLDER LOAD`: continues the batches in a real engine, and prints the number of each batch
// that must survive a power loss. The engine's limits are so small that its files change often.
import { writeSync } from 'node:fs';
import type { WriteBatch } from '../../../storage/engine/engine.js';
import { DiskEngine } from '../../../storage/engine/engine-disk.js';
import { SimRandom } from '../../sim/world/sim-random.js';
import { LAST, type Load, rowsOf } from './batches.js';

const load: Load = JSON.parse(process.argv[3]);
const engine = new DiskEngine(process.argv[2], {
  memtableBytes: load.hasLongRows ? 4 << 20 : 200_000,
  commitLog: { longBytes: load.hasLongRows ? 8 << 20 : 150_000, turnEveryMs: 0 },
});

function written(batch: WriteBatch, sync: boolean): Promise<void> {
  return new Promise((resolve, reject) => batch.write(sync, (error) => (error ? reject(error) : resolve())));
}

const saySafe = (number: number): void => void writeSync(1, `${number}\n`);

await engine.open();
engine.forgetDropped();
const found = Number(engine.getManyNow([Buffer.from(LAST)])[0] ?? 0);
saySafe(found);
const random = new SimRandom(found);
for (let number = found + 1; number <= found + load.batches; number++) {
  const batch = engine.batch();
  for (const [key, value] of rowsOf(number, load))
    value === null ? batch.del(Buffer.from(key)) : batch.put(Buffer.from(key), Buffer.from(value));
  const sync = random.chance(load.syncs);
  await written(batch, sync);
  if (sync) saySafe(number);
  else if (random.chance(load.syncs)) void written(engine.batch(), true).then(() => saySafe(number));
  // RocksDB's thread gets a turn, and so keeps up with the commit log.
  await new Promise((resolve) => setTimeout(resolve, 2));
}
if (load.stops) {
  await engine.close();
  saySafe(found + load.batches);
}
process.exit();
