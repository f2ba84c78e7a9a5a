import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Balancer } from '../harness/balancer.js';
import { TestProcess } from '../harness/process.js';
import { RingCluster, temporaryFolder } from '../harness/servers.js';
import { FOLDER, type Program } from './list.js';

/** How long programs work before and after the restart. */
const WORK_MS = 1000;
/** Whoever needs longer to begin or to end waits for ever; the machine may be busy. */
const PROGRAM_WAIT_MS = 90_000;

export interface Outcome {
  readonly name: string;
  readonly passed: boolean;
  /** What it said: at the end how many rounds it did, or its error. */
  readonly output: string;
}

/**
 * All programs work side by side on nodes behind one address, that of a load balancer. If there are several
 * nodes, the one that everybody is connected to is restarted meanwhile, as for an upgrade.
 */
export async function trial(
  programs: readonly Program[],
  nodeCount: number,
  sharding: 'auto' | 'dynamo' = 'auto',
): Promise<Outcome[]> {
  const cluster = await RingCluster.start(nodeCount, { sharding });
  const balancer = new Balancer(() => cluster.nodes.map(({ port }) => port));
  const folder = temporaryFolder();
  const flag = join(folder.path, 'work');
  writeFileSync(flag, '');
  const url = `redis://127.0.0.1:${await balancer.listen()}`;
  const works = programs.map(({ command }) => start(command, url, flag));
  try {
    await Promise.allSettled(works.map((work) => work.says(/works/, PROGRAM_WAIT_MS)));
    await pause(WORK_MS);
    if (nodeCount > 1) {
      await cluster.nodes[0].process.stop('SIGTERM');
      await cluster.nodes[0].start();
      await cluster.nodes[0].serves();
      await pause(WORK_MS);
    }
    folder.remove();
    return await Promise.all(works.map((work, i) => outcome(programs[i].name, work)));
  } finally {
    for (const work of works) work.signal('SIGKILL');
    balancer.close();
    await cluster.stop();
  }
}

function start(command: string, url: string, flag: string): TestProcess {
  const [program, ...args] = command.split(' ');
  return new TestProcess(program, [...args, url, flag], {}, resolve(FOLDER));
}

async function outcome(name: string, work: TestProcess): Promise<Outcome> {
  const late = new AbortController();
  const tooLate = pause(PROGRAM_WAIT_MS, 'it did not end', late).catch(() => '');
  const code = await Promise.race([work.ended(), tooLate]);
  late.abort();
  return { name, passed: code === 0, output: `${work.output}${typeof code === 'string' ? code : ''}`.trim() };
}
