import { hunt } from '../mutants/hunt.js';
import { runAnySeed } from '../run-seed.js';
import type { Job } from './pool.js';

/** The worker process runs each job that its parent sends, and sends back the result. */
process.on('message', async (job: Job) => {
  process.send!('mutant' in job ? hunt(job.mutant, job.mostSeeds) : await runAnySeed(job));
});
