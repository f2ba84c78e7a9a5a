import { afterAll, beforeAll, expect, it, onTestFailed, type TestOptions } from 'vitest';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { agreedPrimary } from '../harness/redis-sentinels.js';
import { parseReply } from '../harness/replies.js';
import { temporaryFolder } from '../harness/servers.js';
import { settles } from '../harness/waiting.js';
import { WiredCluster } from '../harness/wired-cluster.js';
import { BEHIND_HAPROXY, haproxyConfig, WRITERS, Writer } from '../programs/failover/writers.js';
import { installed } from '../programs/list.js';

// The first run installs libraries and blocks this process, so it must come before the nodes' wires exist.
const programs = installed(WRITERS);
const folder = temporaryFolder();
const at = (port: number) => `127.0.0.1:${port}`;
let ring: WiredCluster;
let writers: Writer[];
let haproxy: TestProcess | undefined;

/** Resolves when each program has done more work. */
async function allWork(): Promise<void> {
  const before = writers.map(({ progress }) => progress.length);
  const stuck = () =>
    writers.filter(({ progress }, i) => progress.length < before[i] + 10).map(({ name }) => name);
  await settles(stuck, (names) => names.length === 0, undefined, 'an empty list of stuck programs');
}

beforeAll(async () => {
  const [balancer, ...ports] = await freePorts(4);
  ring = await WiredCluster.start(
    3,
    { 'single-master': 'yes' },
    ports.map((port) => ({ 'sentinel-port': String(port) })),
  );
  // The hardest order: all programs begin with the node that fails first.
  const first = ring.nodes.indexOf(await agreedPrimary(ring.nodes));
  const order = [0, 1, 2].map((i) => (first + i) % 3);
  const config = haproxyConfig(
    folder.path,
    at(balancer),
    order.map((i) => at(ring.nodes[i].port)),
  );
  if (programs.some(({ name }) => name === BEHIND_HAPROXY))
    haproxy = new TestProcess('haproxy', ['-f', config]);
  writers = programs.map(
    (one) => new Writer(one, one.name === BEHIND_HAPROXY ? [at(balancer)] : order.map((i) => at(ports[i]))),
  );
  await allWork();
});

afterAll(async () => {
  for (const writer of writers) writer.stop();
  await Promise.all([haproxy?.stop('SIGKILL'), ring.stop()]);
  folder.remove();
});

function worksThrough(fault: string, run: () => Promise<void>, options: TestOptions = {}): void {
  it(`applications work on through ${fault}, and lose no acknowledged write`, {
    ...options,
    timeout: 180_000,
  }, async () => {
    onTestFailed(({ task }) => {
      // Vitest prints the error, which names the stuck programs, only at the end of the whole run.
      console.error(task.result?.errors?.map(({ message }) => message).join('\n'));
      console.error(writers.map(({ name, log, errors }) => [name, log.slice(-1500), errors.slice(-3)]));
    });
    await run();
    const primary = await agreedPrimary(ring.nodes);
    for (const { name, acked } of writers.filter(({ isQueue }) => !isQueue)) {
      const due = [...acked];
      expect(parseReply(await primary.command('SMISMEMBER', name, ...due)), name).toEqual(due.map(() => 1));
    }
  });
}

worksThrough('a cut', async () => {
  const cut = ring.nodes.indexOf(await agreedPrimary(ring.nodes));
  const others = [0, 1, 2].filter((one) => one !== cut);
  ring.wires.part([cut], others);
  await agreedPrimary(others.map((one) => ring.nodes[one]));
  await allWork().finally(() => ring.wires.heal());
});

worksThrough('a kill', async () => {
  const primary = await agreedPrimary(ring.nodes);
  await primary.process.stop('SIGKILL');
  await allWork().finally(() => primary.start());
});

worksThrough(
  'a rolling restart',
  async () => {
    for (const node of ring.nodes) {
      await node.process.stop();
      await node.start();
      await agreedPrimary(ring.nodes);
      await allWork();
    }
  },
  { tags: ['long'] },
);
