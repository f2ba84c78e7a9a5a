import { settles } from '../../harness/waiting.js';
import { BULL, BULLMQ, type BullLibrary, JOB_DATA, JOB_NAME } from './bull-libraries.js';
import { delayed, delayedFlow, finished, PARENT, stalled, waiting, waitingFlow } from './bull-piles.js';
import { BullQueue, JOBS_OF_A_WORKER, keyOf, type Steps } from './bull-queue.js';
import { DAY_MS, type Effect, inBatches, type Operation, pileIds } from './operation.js';

type Row = Steps & Effect;

/** The workers have finished more jobs than this before the operation, so none of the pile is kept. */
const KEPT = JOBS_OF_A_WORKER;
/** The pile is older than this, and the producer's jobs are younger. */
const GRACE_MS = DAY_MS / 2;
const JOBS_OF_A_BULK = 500;

const removeOnComplete: Row = {
  pile: 'gone',
  pileUp: (live) => finished(live, 'completed'),
  operate(live) {
    // With `lifo` the first such job does not wait behind others, which would count as the operation's time.
    live.jobOptions = { removeOnComplete: KEPT, lifo: true };
    return becomesZero(live, 'EXISTS', keyOf(live.pile.at(-1)!));
  },
};

const clean = (...limitAndState: (number | string)[]): Row => ({
  pile: 'gone',
  pileUp: (live) => finished(live, 'completed'),
  async operate({ queue, pile, scene }) {
    const { length } = await queue.clean(GRACE_MS, ...limitAndState);
    if (length !== pile.length) scene.complain(`clean reports ${length} of ${pile.length} jobs`);
  },
});

const drain = (method: 'drain' | 'empty'): Row => ({
  pile: 'gone',
  removesWaiting: true,
  pileUp: waiting,
  operate: ({ queue }) => queue[method](),
});

const obliterate: Row = {
  pile: 'gone',
  removesWaiting: true,
  pileUp: (live) => finished(live, 'completed'),
  // The libraries refuse a queue with active jobs, and `force` takes the workers' locks on Redis too.
  async prepare(live) {
    await live.queue.pause();
    await becomesZero(live, 'LLEN', keyOf('active'));
  },
  operate: ({ queue }) => queue.obliterate(),
};

const retryJobs: Row = {
  pile: 'due',
  pileUp: (live) => finished(live, 'failed'),
  operate: ({ queue }) => queue.retryJobs(),
};

const promoteJobs: Row = { pile: 'due', pileUp: delayed, operate: ({ queue }) => queue.promoteJobs() };

const removeFlow = (pileUp: Steps['pileUp']): Row => ({
  pile: 'gone',
  pileUp,
  async operate({ queue, scene }) {
    if ((await queue.remove(PARENT)) !== 1) scene.complain('remove reports that it has kept the flow');
  },
});

/** The check at the workers' start has marked the active jobs. The next check moves those without a lock. */
const checkStalled: Row = {
  pile: 'due',
  pileUp: stalled,
  // This stands in for the 30 seconds between two checks.
  prepare: ({ scene }) => scene.look.ask('DEL', keyOf('stalled-check')),
  operate: ({ workers }) => workers.at(-1)!.checkStalled(),
};

const addBulk: Row = {
  pile: 'due',
  pileUp: async ({ scene }) => pileIds(scene.jobs),
  async operate({ queue, pile }) {
    for (const ids of inBatches(pile, JOBS_OF_A_BULK))
      await queue.addBulk(ids.map((jobId) => ({ name: JOB_NAME, data: JOB_DATA, opts: { jobId } })));
  },
};

export const BULL_OPERATIONS: readonly Operation[] = [
  ...operationsOf(BULLMQ, {
    removeOnComplete,
    clean: clean(0, 'completed'),
    drain: drain('drain'),
    obliterate,
    retryJobs,
    promoteJobs,
    removeDelayedFlow: removeFlow(delayedFlow),
    removeWaitingFlow: removeFlow(waitingFlow),
    checkStalled,
    addBulk,
  }),
  ...operationsOf(BULL, {
    removeOnComplete,
    clean: clean('completed'),
    empty: drain('empty'),
    obliterate,
    retryJobs,
    checkStalled,
    addBulk,
  }),
];

function operationsOf(library: BullLibrary, rows: Record<string, Row>): Operation[] {
  return Object.entries(rows).map(([name, row]) => ({
    library: library.name,
    name: `${library.name}-${name}`,
    pile: row.pile,
    removesWaiting: row.removesWaiting,
    open: (scene) => new BullQueue(library, row, scene),
  }));
}

function becomesZero({ scene }: BullQueue, ...command: string[]): Promise<unknown> {
  return settles(
    () => scene.look.ask(...command),
    (reply) => reply === 0,
    scene.patienceMs,
    `0 for ${command.join(' ')}`,
  );
}
