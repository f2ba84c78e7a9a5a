import { RespConnection } from '../harness/connection.js';
import { parseReply, type Reply } from '../harness/replies.js';

/** What the two sides of a comparison cannot both have. */
export interface Omitted {
  readonly fieldExpiries?: boolean;
  /** When a consumer was last seen: an AOF does not tell. */
  readonly seenTimes?: boolean;
}

/**
 * All that a Redis, a Valkey or a cluster holds: each key as `db key`, and each library as `library name`.
 */
export type Contents = Record<string, { readonly expireAt?: number; readonly value: unknown }>;

const READS: Readonly<Record<string, (key: string) => string[]>> = {
  string: (key) => ['GET', key],
  list: (key) => ['LRANGE', key, '0', '-1'],
  set: (key) => ['SMEMBERS', key],
  zset: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  hash: (key) => ['HGETALL', key],
  stream: (key) => ['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'],
};

const pairsOf = (flat: Reply): [string, Reply][] =>
  (flat as string[]).flatMap((name, i, all) => (i % 2 === 0 ? [[name, all[i + 1]] as [string, Reply]] : []));
const fieldsOf = (flat: Reply): Record<string, Reply> => Object.fromEntries(pairsOf(flat));

export async function contentsOf(port: number, omitted: Omitted = {}): Promise<Contents> {
  const connection = await RespConnection.open(port);
  const ask = async (commands: readonly string[][]): Promise<Reply[]> =>
    commands.length === 0 ? [] : (await connection.pipeline(commands)).map(parseReply);
  const contents: Contents = {};
  // So that no node redirects. Redis answers with an error.
  const [, libraries] = await ask([['KV.IMPORT'], ['FUNCTION', 'LIST', 'WITHCODE']]);
  for (const library of (libraries as Reply[]).map(fieldsOf))
    contents[`library ${library['library_name']}`] = { value: library['library_code'] };
  for (let db = 0; db < 16; db++) {
    const [selected, found] = await ask([
      ['SELECT', `${db}`],
      ['KEYS', '*'],
    ]);
    if (selected !== 'OK') break;
    const keys = found as string[];
    const types = (await ask(keys.map((key) => ['TYPE', key]))) as string[];
    const times = (await ask(keys.map((key) => ['PEXPIRETIME', key]))) as number[];
    const values = await ask(keys.map((key, i) => READS[types[i]]?.(key) ?? ['PING']));
    for (const [i, key] of keys.entries()) {
      if (types[i] === 'none') continue;
      const fields =
        types[i] === 'hash' && !omitted.fieldExpiries ? pairsOf(values[i]).map(([name]) => name) : [];
      const [ends] = await ask(
        fields.length > 0 ? [['HPEXPIRETIME', key, 'FIELDS', `${fields.length}`, ...fields]] : [],
      );
      const value = plain(types[i], values[i], Array.isArray(ends) ? ends : [], omitted);
      contents[`${db} ${key}`] = { expireAt: times[i], value: [types[i], value] };
    }
  }
  connection.close();
  return contents;
}

function plain(type: string, value: Reply, fieldExpiries: readonly Reply[], omitted: Omitted): unknown {
  switch (type) {
    case 'set':
      return (value as string[]).toSorted();
    case 'zset':
      return pairsOf(value).map(([member, score]) => [
        member,
        Number(String(score).replace('inf', 'Infinity')) + 0,
      ]);
    case 'hash':
      return pairsOf(value)
        .map(([name, text], i) => [name, text, fieldExpiries[i] ?? -1])
        .sort(([a], [b]) => (a! < b! ? -1 : 1));
    case 'stream':
      return plainStream(fieldsOf(value), omitted);
    default:
      return value;
  }
}

function plainStream(stream: Record<string, Reply>, { seenTimes }: Omitted): unknown {
  const picked = (fields: Record<string, Reply>, names: string): unknown =>
    Object.fromEntries(names.split(' ').map((name) => [name, fields[name]]));
  const groups = (stream['groups'] as Reply[])
    .map(fieldsOf)
    .map((group) => [
      picked(group, 'name last-delivered-id entries-read pending'),
      (group['consumers'] as Reply[]).map((one) =>
        picked(fieldsOf(one), seenTimes ? 'name' : 'name seen-time'),
      ),
    ]);
  return [picked(stream, 'last-generated-id max-deleted-entry-id entries-added entries'), groups];
}
