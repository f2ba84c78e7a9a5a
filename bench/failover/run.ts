// `npm run bench -- failover [RingKV|Redis] [FAULT ...]`: applications with their usual Sentinel config,
// while the primary's machine fails. Each fault gets new servers and programs.
import { setTimeout as pause } from 'node:timers/promises';
import { Argument, Command } from 'commander';
import { TestProcess } from '../../compat-tests/harness/process.js';
import { temporaryFolder } from '../../compat-tests/harness/servers.js';
import { until } from '../../compat-tests/harness/waiting.js';
import {
  BEHIND_HAPROXY,
  haproxyConfig,
  WRITERS,
  Writer,
} from '../../compat-tests/programs/failover/writers.js';
import { installed } from '../../compat-tests/programs/list.js';
import { missing, Network } from '../faults/namespaces.js';
import { savePart, say, table } from '../report.js';
import { Machines, type System, THREE } from './machines.js';
import { cellOf, type Outcome } from './outcomes.js';

/** How long programs are watched after a fault, ms. */
const WATCH_MS = 20_000;
/** A program without progress in this last part of that time has not recovered, ms. */
const STUCK_MS = 3000;

const FAULTS: Readonly<Record<string, (machines: Machines, primary: number) => Promise<unknown>>> = {
  kill: (machines, primary) => Promise.all(machines.processes[primary].map((one) => one.stop('SIGKILL'))),
  /** Clients still reach the machine. */
  async cut({ network }, primary) {
    const others = THREE.filter((machine) => machine !== primary);
    await Promise.all(
      THREE.map((one) => network.filter(one, { from: one === primary ? others : [primary], probability: 1 })),
    );
    await pause(WATCH_MS);
    await network.heal();
  },
  freeze: (machines, primary) => Promise.all(machines.processes[primary].map((one) => one.freeze())),
  async restarts(machines) {
    for (const machine of THREE) {
      await Promise.all(machines.processes[machine].map((one) => one.stop()));
      machines.start(machine);
      await machines.whole();
      await pause(STUCK_MS);
    }
  },
};

const SYSTEMS: readonly System[] = ['RingKV', 'Redis'];

const command = new Command('npm run bench -- failover')
  .addArgument(new Argument('[only...]', 'systems and faults').choices([...SYSTEMS, ...Object.keys(FAULTS)]))
  .option('--rounds <n>', 'of each fault', Number, 3)
  .option('--save', 'write the table into RESULTS.md')
  .parse();
const options = command.opts<{ rounds: number; save?: true }>();

async function outcomeOf(
  writer: Writer,
  machines: Machines,
  primary: number,
  fromMs: number,
  toMs: number,
): Promise<Outcome> {
  const { progress, acked, isQueue, errors } = writer;
  const kept = isQueue ? writer.done : new Set(await machines.ask(primary, 6379, `SMEMBERS ${writer.name}`));
  const times = [
    fromMs,
    ...progress.filter(({ number, atMs }) => atMs > fromMs && kept.has(number)).map(({ atMs }) => atMs),
  ];
  const longest = Math.max(...times.slice(1).map((atMs, i) => atMs - times[i]));
  const lost = isQueue ? 0 : [...acked].filter((number) => !kept.has(number)).length;
  const isStuck = toMs - times.at(-1)! > STUCK_MS;
  return { pauseMs: isStuck ? Number.POSITIVE_INFINITY : longest, lost, failed: errors.length };
}

async function trial(system: System, fault: string): Promise<Outcome[]> {
  const folder = temporaryFolder();
  const network = new Network(`failover-${process.pid}`, THREE.length);
  const machines = new Machines(system, network, folder.path);
  const cleanUp = (): Promise<void> => network.remove().then(folder.remove);
  process.removeAllListeners('SIGINT').on('SIGINT', () => cleanUp().then(() => process.exit(1)));
  try {
    await network.create();
    for (const machine of THREE) machines.start(machine);
    await machines.whole();
    const balancer = '127.0.0.1:6380';
    const primary = await machines.primary(0);
    const inTurn = (port: number, first: number): string[] =>
      THREE.map((i) => machines.addresses(port)[(first + i) % 3]);
    // HAProxy sends its first client to its first server.
    new TestProcess('ip', [
      'netns',
      'exec',
      network.hub,
      'haproxy',
      '-f',
      haproxyConfig(folder.path, balancer, inTurn(6379, primary)),
    ]);
    await pause(STUCK_MS);
    // Programs ask the Sentinel on the primary's machine last, in both systems.
    const sentinels = inTurn(26379, primary + 1);
    const writers = programs.map(
      (one) =>
        new Writer(one, one.name === BEHIND_HAPROXY ? [balancer] : sentinels, `ip netns exec ${network.hub}`),
    );
    await until(() => writers.every(({ progress }) => progress.length > 50));
    const fromMs = performance.now();
    await FAULTS[fault](machines, primary);
    await pause(WATCH_MS);
    const toMs = performance.now();
    for (const writer of writers) writer.stop();
    const next = await machines.primary((primary + 1) % 3);
    return await Promise.all(writers.map((writer) => outcomeOf(writer, machines, next, fromMs, toMs)));
  } finally {
    await cleanUp();
  }
}

function chosen<Name extends string>(all: readonly Name[]): readonly Name[] {
  const asked = all.filter((name) => command.args.includes(name));
  return asked.length > 0 ? asked : all;
}

const lack = await missing();
if (lack !== null) throw new Error(lack);
const programs = installed(WRITERS);
const faults = chosen(Object.keys(FAULTS));
const systems = chosen(SYSTEMS);
const rows = programs.map(({ name }) => [name]);
for (const fault of faults) {
  const trials = systems.map((): Outcome[][] => []);
  for (let round = 0; round < options.rounds; round++)
    for (const [i, system] of systems.entries()) {
      const outcomes = await trial(system, fault);
      say(`${fault}, ${system}: ${outcomes.map((one) => cellOf([one])).join('; ')}`);
      trials[i].push(outcomes);
    }
  for (const [i, cells] of rows.entries())
    cells.push(trials.map((rounds) => cellOf(rounds.map((outcomes) => outcomes[i]))).join(' / '));
}
const figures = table([systems.join(' / '), ...faults], rows);
say(`\nThe longest time without a job run, or without an acknowledged write that was kept, s:\n\n${figures}`);
if (options.save) savePart('failover', figures);
