import type { Servers } from '../differential/compare.js';
import { ReplyJudge } from '../differential/same-reply.js';
import type { RespConnection } from '../harness/connection.js';
import { type Script, stepsOf } from './script.js';

/** Opens a fresh connection to one of the two servers, for the script's first or second client. */
type Connect = (client: 'A' | 'B') => Promise<RespConnection>;

interface CaseServers extends Omit<Servers, 'ringkv'> {
  readonly ringkv: Connect;
}

/** Every step that the two servers answer differently, with both answers. */
export async function differences(script: Script, servers: CaseServers): Promise<string[]> {
  const { redis, ringkv, resp, refusesCrossSlot } = servers;
  const [theirs, ours] = await repliesOf(script, resp, [redis, ringkv]);
  const judges = { A: new ReplyJudge(), B: new ReplyJudge() };
  const end = ours.findIndex((reply) => refusesCrossSlot && reply.startsWith('-CROSSSLOT'));
  const steps = stepsOf(script).slice(0, end < 0 ? undefined : end);
  return steps.flatMap(({ client, argv }, i) =>
    judges[client].same(argv, theirs[i], ours[i])
      ? []
      : [`${JSON.stringify(argv.join(' '))}\n  redis  ${shown(theirs[i])}\n  ringkv ${shown(ours[i])}`],
  );
}

/**
 * The answers of each server, emptied before, to a script's steps. All get a step at the same time, so that
 * times to live agree.
 */
export async function repliesOf(
  script: Script,
  resp: 2 | 3,
  servers: readonly Connect[],
): Promise<string[][]> {
  const clients = await Promise.all(
    servers.map(async (connect) => ({ A: await connect('A'), B: await connect('B') })),
  );
  const send = (client: 'A' | 'B', argv: readonly string[]): Promise<string[]> =>
    Promise.all(clients.map((two) => two[client].command(...argv)));
  const steps: (string[] | Promise<string[]>)[] = [];
  try {
    await send('A', ['FLUSHALL']);
    if (resp === 3) for (const client of ['A', 'B'] as const) await send(client, ['HELLO', '3']);
    for (const { client, argv, blocks } of stepsOf(script)) {
      const replies = send(client, argv);
      steps.push(blocks ? replies : await replies);
      if (blocks) await Promise.all(servers.map(someoneIsBlocked));
    }
    const all = await Promise.all(steps);
    return servers.map((_, server) => all.map((replies) => replies[server]));
  } finally {
    for (const client of clients.flatMap(Object.values)) client.close();
  }
}

/** On the server of the second client. */
async function someoneIsBlocked(connect: Connect): Promise<void> {
  const observer = await connect('B');
  while (!/blocked_clients:[1-9]/.test(await observer.command('INFO', 'clients'))) {}
  observer.close();
}

function shown(text: string): string {
  return JSON.stringify(text).slice(0, 400);
}
