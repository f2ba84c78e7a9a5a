import { CONVERSIONS, converted, LARGE_NUMBERS } from '../cases/large-numbers.js';
import type { Sequence } from './generator.js';
import { Random } from './random.js';

const KEYS = ['a', 'b', 'c'];
const ARGUMENTS = ['1', 'x', '-7.5', '', 'two words', '\xff\0'];
const SCRIPTS_PER_SEQUENCE = 8;
const DEEPEST = 3;
const SMALL = ['0', '1', '-3', '2.75', '#out', '10 / 4', '7 % 3', 'math.floor(2.5)', '2 ^ 10'];
const LARGE = ['2 ^ 31', '-2 ^ 31 - 1', '2 ^ 32 + 2', '1798259507000', '-1798259507000', '1e15', '2 ^ 53'];

/** Tells a value apart from any other, errors and nested tables included. */
const SHOW = `local function show(v)
if type(v) ~= 'table' then return type(v) .. ':' .. tostring(v) end
if v.err then return 'err:' .. v.err end
if v.ok then return 'ok:' .. v.ok end
local parts = {}
for i, one in ipairs(v) do parts[i] = show(one) end
return '{' .. table.concat(parts, ',') .. '}' end
local out, a, b = {}, 0, ''
`;

/** What is in each key, whatever its type. */
const LOOK = `local all = {}
for i, key in ipairs(KEYS) do
local kind = redis.call('TYPE', key).ok
if kind == 'string' then all[i] = redis.call('GET', key)
elseif kind == 'list' then all[i] = redis.call('LRANGE', key, 0, -1)
elseif kind == 'set' then all[i] = redis.call('SMEMBERS', key) table.sort(all[i])
elseif kind == 'zset' then all[i] = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
elseif kind == 'hash' then all[i] = redis.call('HKEYS', key) table.sort(all[i])
else all[i] = kind end end
return all`;

/**
 * Of keys, numbers and texts, `k`, `n` and `t`: the commands that scripts call. Some have too few, or are
 * none.
 */
const COMMANDS =
  `GET k|SET k t|SET k n|INCR k|INCRBY k n|APPEND k t|STRLEN k|GETRANGE k n n|SETNX k t|INCRBYFLOAT k n|LPUSH k t t|RPUSH k n
  LPOP k|RPOP k n|LLEN k|LRANGE k n n|LINDEX k n|LREM k n t|LMOVE k k LEFT RIGHT|SADD k t n|SREM k t|SCARD k|SISMEMBER k t|SMOVE k k t
  HSET k t n|HGET k t|HDEL k t|HLEN k|HINCRBY k t n|HMGET k t t|ZADD k n t|ZINCRBY k n t|ZSCORE k t|ZRANGE k 0 -1 WITHSCORES|ZREM k t|ZPOPMIN k
  ZRANGEBYSCORE k n n|ZRANK k t|TYPE k|EXISTS k k|DEL k|RENAME k k|COPY k k|TTL k|PERSIST k|GET|NOSUCH k|SUBSCRIBE t|ECHO t|GETDEL k`
    .split(/\||\n/)
    .map((line) => line.trim().split(' '));

/**
 * Scripts with loops, tables, errors in pcall and all types, and after each of them what it has left in its
 * keys.
 */
export function scriptsOf(seed: number, hashTag = ''): Sequence {
  const keys = KEYS.map((key) => key + hashTag);
  const maker = new ScriptMaker(new Random(seed));
  const commands = Array.from({ length: SCRIPTS_PER_SEQUENCE }, () => [
    ['EVAL', maker.script(), String(keys.length), ...keys, ...ARGUMENTS],
    ['EVAL', LOOK, String(keys.length), ...keys],
  ]).flat();
  return { seed, keys, commands };
}

class ScriptMaker {
  constructor(private readonly random: Random) {}

  script(): string {
    const { random } = this;
    const end = random.chance(70) ? 'return show(out)' : `return ${this.value(0)}`;
    return `${SHOW}${this.block(0)}\n${end}`;
  }

  private block(depth: number): string {
    return this.random.list(1, 5 - depth, () => this.statement(depth)).join('\n');
  }

  private statement(depth: number): string {
    const { random } = this;
    const simple = [
      () => `out[#out + 1] = redis.pcall(${this.command()})`,
      () => `out[#out + 1] = show(redis.pcall(${this.command()}))`,
      () => `b = redis.call(${this.command()})`,
      () => `${random.pick(['a', 'b'])} = ${this.value(depth)}`,
      () => `out[#out + 1] = ${this.value(depth)}`,
      () => `table.insert(out, 1, ${this.value(depth)})`,
    ];
    const nested = [
      () => `for i = 1, ${random.int(5)} do\na = i\n${this.block(depth + 1)}\nend`,
      () =>
        `if ${this.value(depth)} == ${this.value(depth)} then\n${this.block(depth + 1)}\nelse\n${this.block(depth + 1)}\nend`,
      () =>
        `local ok, e = pcall(function()\n${this.block(depth + 1)}\n${this.failure()}\nend)\nout[#out + 1] = show({ok, e})`,
      () => `while #out < ${random.int(4)} do out[#out + 1] = ${this.value(depth)} or 0 end`,
    ];
    return random.pick(depth < DEEPEST && random.chance(35) ? nested : simple)();
  }

  /** Perhaps. */
  private failure(): string {
    const failures = [
      '',
      '',
      "error('mine')",
      "error({err = 'MINE own'})",
      'local x = nil + 1',
      'error(redis.error_reply("MY error"))',
    ];
    return this.random.pick([...failures, 'out.x.y = 1', 'return redis.status_reply("FINE")', 'nosuch()']);
  }

  private command(): string {
    const { random } = this;
    const words = random.pick(COMMANDS).map((word) => {
      if (word === 'k') return `KEYS[${random.between(1, KEYS.length)}]`;
      if (word === 't')
        return random.chance(70) ? `ARGV[${random.between(1, ARGUMENTS.length)}]` : `'${random.int(3)}'`;
      return word === 'n'
        ? String(random.pick([0, 1, 2, -1, 3.5, 10, 2 ** 32 + 1, 1798259507000]))
        : `'${word}'`;
    });
    return words.join(', ');
  }

  private value(depth: number): string {
    const { random } = this;
    const number = (): string => random.pick(random.chance(25) ? LARGE : SMALL);
    const conversion = (): string =>
      converted(
        random.pick(CONVERSIONS),
        random.chance(50) ? random.pick(LARGE_NUMBERS) : `${number()} + ${random.int(1000)}`,
      );
    const text = (): string => `ARGV[${random.between(1, ARGUMENTS.length)}]`;
    const kinds = [
      number,
      text,
      conversion,
      conversion,
      () => random.pick(['true', 'false', 'nil', 'a', 'b']),
      () => `{${random.list(0, 3, () => (random.chance(50) ? number() : text())).join(', ')}}`,
      () => `string.format('%5.1f|%s|%d', ${number()}, ${text()}, ${number()})`,
      () =>
        `${text()}:${random.pick(['upper()', 'reverse()', 'len()', 'rep(3)', 'sub(2)', 'byte(1)', "gsub('[%w]', '<%0>')", "find('w')"])}`,
      () => `tonumber(${text()})`,
      () => `cjson.encode({${number()}, ${text()}:len(), {x = ${number()}}})`,
      () => `cjson.decode('[1, 2.5, "x", null, {"a": [true]}]')[${random.between(1, 5)}]`,
      () => `cmsgpack.unpack(cmsgpack.pack({${number()}, ${text()}}))`,
      () => `bit.${random.pick(['band', 'bor', 'bxor', 'lshift'])}(${number()}, ${random.int(9)})`,
      () => `redis.sha1hex(${text()})`,
      () => `redis.call(${this.command()})`,
    ];
    return depth > DEEPEST ? number() : random.pick(kinds)();
  }
}
