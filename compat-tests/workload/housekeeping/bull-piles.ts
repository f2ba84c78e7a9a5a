// The library adds the first job of a pile. The others are copies of its hash, which pipelines write much
// faster than workers could finish or fail so many jobs.
import { addFlow, JOB_DATA, JOB_NAME } from './bull-libraries.js';
import { type BullQueue, keyOf, QUEUE, UNSERVED_QUEUE } from './bull-queue.js';
import type { Look } from './look.js';
import { DAY_MS, pileIds } from './operation.js';

export const PARENT = 'parent';
/** BullMQ keeps a counter in the low 12 bits of a delayed job's score. */
const SCORES_PER_MS = 4096;

/**
 * `LREM` searches a list for each stalled job, and for each waiting child of a flow. That takes quadratic
 * time, and with 50,000 such jobs Redis itself answers `BUSY`. So only this share of a pile is of that kind.
 */
const SEARCHED_SHARE = 1 / 5;

export async function finished(live: BullQueue, state: 'completed' | 'failed'): Promise<string[]> {
  const time = Date.now() - DAY_MS;
  const result = state === 'completed' ? ['returnvalue', 'null'] : ['failedReason', 'no route to host'];
  const times = ['timestamp', 'processedOn', 'finishedOn'].flatMap((field) => [field, String(time)]);
  const ids = await stateless(live, [...times, ...result]);
  await live.scene.look.fill(
    ['ZADD', keyOf(state)],
    ids.map((id, i) => [String(time + i), id]),
  );
  return ids;
}

export async function waiting(live: BullQueue): Promise<string[]> {
  const ids = await stateless(live, []);
  await live.scene.look.fill(['LPUSH', keyOf('wait')], ids);
  return ids;
}

export async function delayed(live: BullQueue): Promise<string[]> {
  const ids = await stateless(live, ['delay', String(DAY_MS)]);
  await delay(live.scene.look, ids);
  return ids;
}

/** Some jobs are active and have no lock, as after the death of their workers. The others wait. */
export async function stalled(live: BullQueue): Promise<string[]> {
  const ids = await stateless(live, []);
  const count = Math.ceil(ids.length * SEARCHED_SHARE);
  await live.scene.look.fill(['LPUSH', keyOf('active')], ids.slice(0, count));
  await live.scene.look.fill(['LPUSH', keyOf('wait')], ids.slice(count));
  return ids;
}

/** The children are delayed jobs of the live queue. BullMQ removes no flow while a child is being run. */
export async function delayedFlow({ scene }: BullQueue): Promise<string[]> {
  const ids = pileIds(scene.jobs);
  await flow(scene.look, scene.port, ids, QUEUE, DAY_MS);
  await delay(scene.look, ids);
  return [PARENT, ...ids];
}

/** The children wait in a queue that has no workers. */
export async function waitingFlow({ scene }: BullQueue): Promise<string[]> {
  const ids = pileIds(scene.jobs * SEARCHED_SHARE);
  await flow(scene.look, scene.port, ids, UNSERVED_QUEUE, 0);
  await scene.look.fill(['LPUSH', keyOf('wait', UNSERVED_QUEUE)], ids.slice(1));
  return [PARENT, ...ids];
}

/** Writes the jobs' hashes with further fields, and puts the jobs into no list or set. */
async function stateless({ scene, queue }: BullQueue, fields: readonly string[]): Promise<string[]> {
  const ids = pileIds(scene.jobs);
  await queue.add(JOB_NAME, JOB_DATA, { jobId: ids[0] });
  await scene.look.ask('DEL', keyOf('wait'));
  await copyFirst(scene.look, ids, QUEUE, fields);
  return ids;
}

async function flow(
  look: Look,
  port: number,
  ids: string[],
  queueName: string,
  delay: number,
): Promise<void> {
  const job = { name: JOB_NAME, data: JOB_DATA };
  const child = { ...job, queueName, opts: { jobId: ids[0], delay } };
  await addFlow(port, { ...job, queueName: QUEUE, opts: { jobId: PARENT }, children: [child] });
  await copyFirst(look, ids, queueName, []);
  await look.fill(
    ['SADD', keyOf(`${PARENT}:dependencies`)],
    ids.map((id) => keyOf(id, queueName)),
  );
}

async function copyFirst(look: Look, ids: string[], queue: string, fields: readonly string[]): Promise<void> {
  const first = (await look.ask('HGETALL', keyOf(ids[0], queue))) as string[];
  const hashOf = (id: string): string[] => first.map((text) => text.replace(ids[0], id));
  await look.all(ids.map((id) => ['HSET', keyOf(id, queue), ...hashOf(id), ...fields]));
}

function delay(look: Look, ids: readonly string[]): Promise<void> {
  const due = Date.now() + DAY_MS;
  return look.fill(
    ['ZADD', keyOf('delayed')],
    ids.map((id, i) => [String((due + i) * SCORES_PER_MS), id]),
  );
}
