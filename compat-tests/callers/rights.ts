import { parseReply, type Reply } from '../harness/replies.js';
import { type Command, counts, onAll, type Place, play, script } from './scene.js';

export const LIMITED: Command =
  'limited on >password ~{t}declared ~{t}own* %R~{t}read &mine +@all -incr (+incr ~{t}counter)'.split(' ');

/** The first script is run again for each key that is not at hand. `before` comes in front of each script. */
export function deniedCalls(round: number, before = ''): Command[] {
  const run = (body: string, name?: string): Command => script(before + body, name);
  const check = (words: string): Command => run(`return redis.acl_check_cmd(${words})`);
  return [
    run(`local told = {redis.pcall('get', '{t}secret').err, redis.acl_check_cmd('set', '{t}read', 1)}
      for i = 1, 5 do redis.call('set', '{t}own${round}:' .. i, redis.call('exists', '{t}read')) end
      redis.call('set', KEYS[1], cjson.encode(told))
      redis.call('sadd', '{t}own', 1)
      redis.call('sadd', '{t}read', 1)
      redis.call('del', KEYS[1])`),
    ['GET', '{t}declared'],
    run("return redis.call('incr', KEYS[1])"),
    run("return redis.call('incr', KEYS[1])", 'EVAL_RO'),
    run("return redis.call('incr', '{t}counter')"),
    run("return redis.call('mget', '{t}read', '{t}secret')", 'EVAL_RO'),
    run("return redis.call('publish', 'mine', 1) + redis.call('publish', 'theirs', 1)"),
    run("return redis.call('sort', '{t}own', 'by', '{t}own*')"),
    run("return redis.call('sort', '{t}own', 'store', '{t}read')"),
    ['EVAL', "redis.call('set', '{t}own:keyless', 1) return redis.call('get', '{t}secret')", '0'],
    ['FCALL', 'put', '1', '{t}declared', '{t}secret'],
    ['FCALL_RO', 'get', '0', '{t}secret'],
    ['MULTI'],
    run("return redis.call('get', '{t}read')"),
    run("return redis.call('del', '{t}read')"),
    ['EXEC'],
    ...["'get', '{t}read'", "'incr', KEYS[1]", "'sort', KEYS[1], 'get', '*'", "'get'", "'nosuch'"].map(check),
  ];
}

interface Denied {
  readonly replies: readonly string[];
  /** Of each node that has any: count, reason, context, object and user of the entries. */
  readonly logs: readonly Reply[];
  readonly counts: Record<string, number>;
}

/** What comes of the commands under the limited user. */
export async function denied(place: Place, commands: readonly Command[]): Promise<Denied> {
  await onAll(place, 'ACL', 'LOG', 'RESET');
  await onAll(place, 'CONFIG', 'RESETSTAT');
  const client = await place.entry.connect();
  const replies = await play(client, [['AUTH', 'limited', 'password'], ...commands]);
  client.close();
  const logs: Reply[] = [];
  for (const node of place.nodes) {
    const entries = parseReply(await node.command('ACL', 'LOG', '100')) as Reply[][];
    if (entries.length > 0)
      logs.push([Number(node === place.entry), entries.map((entry) => entry.slice(0, 10))]);
  }
  return { replies, logs, counts: await counts(place) };
}
