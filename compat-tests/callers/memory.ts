import { becomes } from '../harness/waiting.js';
import { type Command, counts, onAll, type Place, play, script } from './scene.js';

const SET = "return redis.call('set', '{t}full', ARGV[1] or 'script')";

export const FULL_COMMANDS: readonly Command[] = [
  ...[
    'SET {t}full 1',
    'MSET {t}full 1 elsewhere 1',
    'GET {t}full',
    'DEL {t}full',
    'EXPIRE {t}ballast 100000',
    'LPOP {t}nothing',
    'BLMOVE {t}nothing {t}full LEFT LEFT 0',
    'SORT {t}nothing',
    'SUBSCRIBE news',
    'PUBLISH news 1',
    'FUNCTION LOAD nothing',
    'FCALL put 1 {t}declared {t}full',
    'FCALL_RO put 1 {t}declared {t}full',
    'FCALL get 1 {t}declared {t}full',
    'FCALL nosuch 0',
    ...['MULTI', 'DEL {t}ballast', 'SET {t}full 1', 'GET {t}full', 'EXEC'],
    ...['MULTI', 'GET {t}ballast', 'DEL {t}full', 'EXEC'],
  ].map((line) => line.split(' ')),
  ['MULTI'],
  ['DEL', '{t}full'],
  script(SET),
  ['EXEC'],
  ['MULTI'],
  script('#!lua\nreturn 1'),
  ['EXEC'],
  script('#!lua\nreturn 1'),
  script('#!lua\nreturn 1', 'EVAL_RO'),
  script('#!lua flags=nosuch\nreturn 1'),
  script(`#!lua flags=no-writes\n${SET}`),
  script(`#!lua flags=allow-oom\n${SET}`),
];

/** Scripts without flags. `before` comes in front of each. */
export function fullScripts(before = ''): Command[] {
  return [
    script(`${before}redis.call('get', '{t}ballast') ${SET}`),
    [...script(`${before}redis.call('del', '{t}nothing') ${SET}`), 'has written'],
    script(`${before}redis.call('publish', 'news', 1) ${SET}`),
    script(`${before}redis.pcall('set', '{t}full', 1) return 'caught'`),
    ['EVAL', before + SET, '0'],
  ];
}

/** Sets `maxmemory` on the nodes `which`, and waits until all nodes act on it. */
export async function becomeFull(place: Place, isFull: boolean, which = place.nodes): Promise<void> {
  if (isFull) await place.entry.command('SET', '{t}ballast', 'something');
  for (const node of which) await node.command('CONFIG', 'SET', 'maxmemory', isFull ? '1' : '0');
  for (const node of place.nodes) await becomes(node, ['SORT', '{t}nothing'], isFull ? /^-OOM/ : /^\*0/);
}

export async function refusedWhenFull(place: Place, commands: readonly Command[]): Promise<unknown> {
  await place.entry.command('SET', '{t}full', 'before');
  await becomeFull(place, true);
  await onAll(place, 'CONFIG', 'RESETSTAT');
  const client = await place.entry.connect();
  const told = [await play(client, [...commands, ['MGET', '{t}full', '{t}ballast']]), await counts(place)];
  client.close();
  await becomeFull(place, false);
  return told;
}

export async function fullAtExec(place: Place): Promise<string[]> {
  const bodies = [
    [['SET', '{t}full', 'queued']],
    [['DEL', '{t}nothing'], script(SET)],
    [script('#!lua\nreturn 1')],
  ];
  const clients = await Promise.all(bodies.map(() => place.entry.connect()));
  const told: string[] = [];
  for (const [i, client] of clients.entries()) told.push(...(await play(client, [['MULTI'], ...bodies[i]])));
  await becomeFull(place, true);
  for (const client of clients) {
    told.push(...(await play(client, [['EXEC'], ['GET', '{t}full']])));
    client.close();
  }
  await becomeFull(place, false);
  return told;
}
