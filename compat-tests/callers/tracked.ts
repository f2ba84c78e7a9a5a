import { until } from '../harness/waiting.js';
import type { Command, Place } from './scene.js';

/** In its words `@` stands for a prefix that no other case has. The keys are `@declared`, `@a` and `@b`. */
export interface TrackedCase {
  readonly options: string;
  readonly commands: readonly Command[];
}

const READ = "redis.call('get', '@a')";
const WRITE = "redis.call('set', '@a', 'own')";

export function trackedCases(before = ''): TrackedCase[] {
  const run = (body: string, name = 'EVAL'): Command => [name, before + body, '1', '@declared'];
  return [
    { options: '', commands: [run(`${READ} redis.pcall('hget', '@b', 'f')`)] },
    { options: 'NOLOOP', commands: [run(`${WRITE} ${READ}`)] },
    { options: 'BCAST NOLOOP PREFIX @', commands: [run(WRITE)] },
    { options: 'OPTIN', commands: [['CLIENT', 'CACHING', 'YES'], run(READ, 'EVAL_RO')] },
    ...(before === '' ? shortCases(run) : []),
  ];
}

function shortCases(run: (body: string, name?: string) => Command): TrackedCase[] {
  const readsB = run("redis.call('get', '@b')");
  return [
    { options: '', commands: [run('return 1'), run('return 1', 'EVAL_RO')] },
    { options: '', commands: [['EVAL', READ, '0']] },
    { options: '', commands: [['FCALL', 'get', '1', '@declared', '@a']] },
    { options: '', commands: [['MULTI'], ['GET', '@b'], run(READ), ['EXEC']] },
    { options: '', commands: [run(`${READ} ${WRITE}`)] },
    { options: '', commands: [run(`${WRITE} ${READ}`)] },
    { options: 'NOLOOP', commands: [run(`${READ} ${WRITE}`)] },
    { options: 'OPTIN', commands: [['CLIENT', 'CACHING', 'YES'], run(READ), readsB] },
    { options: 'OPTOUT', commands: [['CLIENT', 'CACHING', 'NO'], run(READ), readsB] },
    { options: 'OPTIN', commands: [['MULTI'], ['CLIENT', 'CACHING', 'YES'], run(READ), ['EXEC'], readsB] },
  ];
}

/**
 * The keys that are invalidated: by the commands themselves, and by another client who then writes all keys.
 */
export interface Invalidated {
  readonly early: string[];
  readonly late: string[];
}

export function keysOf({ early, late }: Invalidated): string[] {
  return [...new Set([...early, ...late])].sort();
}

/** `awaited`: keys that it waits for, since a cluster tells of a change after the writer has its reply. */
export async function invalidated(
  { entry, nodes }: Place,
  { options, commands }: TrackedCase,
  prefix: string,
  awaited: readonly string[] = [],
): Promise<Invalidated> {
  const client = await entry.connect();
  const told: Invalidated = { early: [], late: [] };
  const send = async (argv: Command, keys: string[]): Promise<void> => {
    let reply = await client.command(...argv.map((word) => word.replaceAll('@', prefix)));
    for (; reply.startsWith('>'); reply = await client.next())
      keys.push(...reply.split('\r\n').filter((line) => line.startsWith(prefix)));
    if (reply.startsWith('-')) throw new Error(`${argv.join(' ')}: ${reply}`);
  };
  const setUp = [['HELLO', '3'], `CLIENT TRACKING ON ${options}`.trim().split(' ')];
  for (const argv of [...setUp, ...commands, ['PING']]) await send(argv, told.early);
  await nodes.at(-1)!.command('MSET', ...['declared', 'a', 'b'].flatMap((key) => [prefix + key, 'other']));
  await until(async () => {
    await send(['PING'], told.late);
    return awaited.every((key) => told.early.includes(key) || told.late.includes(key));
  });
  client.close();
  told.late.sort();
  return told;
}
