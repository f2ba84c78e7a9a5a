import { type Command, counts, onAll, type Place, play, SPIN, script } from './scene.js';

export const LIBRARY = `#!lua name=callers
redis.register_function('put', function(keys, args) return redis.call('set', args[1], 1) end)
redis.register_function{
  function_name = 'get', flags = { 'no-writes' },
  callback = function(keys, args) return redis.call('get', args[1]) end
}
local count = 0
redis.register_function{
  function_name = 'count', flags = { 'no-writes' },
  callback = function() count = count + 1 return count end
}`;

/** Each undeclared key that is not at hand costs a run, which must leave no trace. */
const MANY_CALLS = `
  redis.call('set', KEYS[1], 'a "b"\\n')
  for i = 1, 6 do redis.call('incr', '{t}cold' .. i .. ARGV[1]) end
  for i = 1, 3 do redis.call('sadd', '{t}set', i) end
  redis.pcall('lpush', KEYS[1], 1)
  redis.pcall('nosuch')
  redis.pcall('get')
  redis.pcall('auth', 'secret')
  redis.call('publish', 'news', 'x')
  redis.call('select', 2)
  redis.call('ping')
  redis.call('get', KEYS[1])
  redis.call('select', 0)
  return redis.call('hget', KEYS[1], 'f')`;

export function shortCalls(round: number): Command[] {
  return [
    [...script(MANY_CALLS), `${round}`],
    script("return redis.pcall('incr', KEYS[1])"),
    script("return type(redis.pcall('incr', KEYS[1]))"),
    script("redis.pcall('incr', KEYS[1]) return redis.error_reply('MY own')"),
    script("redis.call('get', '{t}other') return redis.call('del', KEYS[1])", 'EVAL_RO'),
    ['EVAL', "return redis.call('incr', '{t}keyless')", '0'],
    ['EVALSHA', 'a'.repeat(40), '1', '{t}declared'],
    ['FCALL', 'put', '1', '{t}declared', '{t}other'],
    ['FCALL_RO', 'get', '0', '{t}other'],
    ['MULTI'],
    ['SET', '{t}a', '1'],
    ['EVALSHA', 'a'.repeat(40), '1', '{t}declared'],
    script("return redis.call('get', '{t}a')"),
    ['SELECT', '1'],
    script("return redis.call('incr', '{t}a')"),
    ['EXEC'],
  ];
}

export function longCalls(round: number): Command[] {
  return [
    [...script(SPIN + MANY_CALLS), `long ${round}`],
    ['MULTI'],
    script("return redis.call('get', '{t}a')"),
    script(`${SPIN}return redis.call('incr', '{t}a')`),
    ['EXEC'],
  ];
}

/** What MONITOR shows of the commands, without times and addresses. */
export async function monitored({ entry }: Place, commands: readonly Command[]): Promise<string[]> {
  const [watcher, client] = await Promise.all([entry.connect(), entry.connect()]);
  const lines = [await watcher.command('MONITOR')];
  await play(client, [...commands, ['ECHO', 'end']]);
  while (!lines.at(-1)!.includes('"end"')) lines.push(await watcher.next());
  await watcher.command('RESET');
  for (const one of [watcher, client]) one.close();
  return lines.map((line) => line.replace(/^\+\d{10}\.\d{6} /, '').replace(/127\.0\.0\.1:\d+/, 'client'));
}

export async function counted(place: Place, commands: readonly Command[]): Promise<Record<string, number>> {
  await onAll(place, 'CONFIG', 'RESETSTAT');
  const client = await place.entry.connect();
  await play(client, commands);
  client.close();
  return counts(place);
}
