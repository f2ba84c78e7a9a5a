import { describe, expect, it } from 'vitest';
import { ReplyWriter } from '../../connections/resp/reply.js';
import { readScript, type Script } from '../script-text.js';
import { LuaEngine, ScriptTimeout } from './engine.js';
import { patched } from './lua-module.js';
import type { ScriptCalls } from './redis-library.js';

// What scripts are answered is compared with redis-server in `compat-tests/cases/scripts.ts`.

const NO_CALLS: ScriptCalls = { resp: 2, command: () => '+OK\r\n', check: () => '', log: () => {} };

/** A table with 65,536 leaves, made by few instructions. */
const NESTED = 'local t = 1 for i = 1, 16 do t = {t, t} end';

function engineOf(
  maxMs = 0,
  elapsed = (): number => performance.now(),
  limits = { bytes: 256 << 20, copiedBytes: 256 << 20 },
): (body: string, calls?: ScriptCalls, args?: readonly string[]) => string {
  const engine = new LuaEngine(elapsed, () => maxMs, limits);
  return (body, calls = NO_CALLS, args = []) => {
    const reply = new ReplyWriter();
    engine.run(readScript(body) as Script, { keys: [], args }, calls, reply);
    return [reply.take()].flat().join('');
  };
}

describe('scripts in Lua', () => {
  it('keep every byte', () => {
    const bytes = String.fromCharCode(...Array.from({ length: 256 }, (_, i) => i));
    const run = engineOf();
    const echoed: string[] = [];
    const calls = { ...NO_CALLS, command: ([, text]: string[]) => `$${echoed.push(text)}\r\nx\r\n` };
    expect(run('return ARGV[1]', NO_CALLS, [bytes])).toBe(`$256\r\n${bytes}\r\n`);
    run("redis.call('echo', ARGV[1])", calls, [bytes]);
    expect(echoed).toEqual([bytes]);
    const long = bytes.repeat(2000);
    expect(run('return ARGV[1]', NO_CALLS, [long])).toBe(`$${long.length}\r\n${long}\r\n`);
  });

  it('end where a call throws, past every pcall, and others run afterwards', () => {
    const run = engineOf();
    const lacking = {
      ...NO_CALLS,
      command: () => {
        throw new TypeError('not at hand');
      },
    };
    for (let i = 0; i < 2000; i++)
      expect(() => run("pcall(function() redis.call('get', 'a') end) return 1", lacking)).toThrow(
        'not at hand',
      );
    expect(run('return 5')).toBe(':5\r\n');
  });

  it('end when they take too long, wherever they are', () => {
    const run = engineOf(20);
    expect(() => run('while true do end')).toThrow(ScriptTimeout);
    expect(() => run('while true do pcall(function() while true do end end) end')).toThrow(ScriptTimeout);
    expect(() => run('local t = {} for i = 1, 1e7 do table.insert(t, 1, i) end')).toThrow(ScriptTimeout);
    expect(() => run('coroutine.wrap(function() while true do end end)()')).toThrow(ScriptTimeout);
    expect(run('return 5')).toBe(':5\r\n');
  });

  it.each([
    ['cjson.decode', "cjson.decode('[' .. ('1,'):rep(1e5) .. '1]')"],
    ['cjson.encode', `${NESTED} cjson.encode(t)`],
    ['cmsgpack.pack', `${NESTED} cmsgpack.pack(t)`],
    ['cmsgpack.unpack', "cmsgpack.unpack('\\220\\255\\255' .. ('1'):rep(65535))"],
    ['a reply', `${NESTED} return t`],
    ['table.insert', 'table.insert({}, -1e5, 1)'],
    ['copies of long strings', "local text = ('x'):rep(1e5) for i = 1, 20 do local copy = text .. i end"],
  ])('look at the clock within %s', (_, body) => {
    let looks = 0;
    expect(() => engineOf(10, () => looks++)(body)).toThrow(ScriptTimeout);
  });

  it('get an error for more memory than there is for them', () => {
    const run = engineOf();
    const reply = run("local text = 'x' while true do text = text .. text end");
    expect(reply).toMatch(/^-ERR .*not enough memory/);
    expect(run("return ('xy'):rep(2^31 - 1)")).toMatch(/^-ERR .*not enough memory/);
    expect(run('return 5')).toBe(':5\r\n');
  });

  it.each([
    'return t',
    'return cjson.encode(t)',
    'return cmsgpack.pack(t)',
    "return redis.call('rpush', 'list', unpack(t))",
    "return struct.pack(('s'):rep(#t), unpack(t))",
    'pcall(cjson.encode, t) return 1',
    `${NESTED} return t`,
    `${NESTED} return cjson.encode(t)`,
    `${NESTED} return cmsgpack.pack(t)`,
  ])('cannot copy more out of Lua at once than the limit allows: %s', (end) => {
    const run = engineOf(0, undefined, { bytes: 32 << 20, copiedBytes: 1e6 });
    const table = "local t = {} for i = 1, 20 do t[i] = ('x'):rep(1e5) end";
    expect(run(`${table} ${end}`)).toMatch(/^-ERR .*not enough memory: memory-limit allows 1000000 .*\r\n$/);
    expect(run(`${table} for i = 1, 20 do cjson.encode(t[i]) end return 5`)).toBe(':5\r\n');
  });

  it('may encode many short values, whose overhead is not copied three times', () => {
    const run = engineOf(0, undefined, { bytes: 32 << 20, copiedBytes: 1e6 });
    expect(run('local t = {} for i = 1, 3e4 do t[i] = 1 end return #cjson.encode(t)')).toBe(':60001\r\n');
  });

  it('find nothing that another has left', () => {
    const run = engineOf();
    for (const change of ['x = 1', 'redis.x = 1', 'string.len = nil', "rawset(_G, 'x', 1)", 'ARGV = nil'])
      expect(run(change)).toContain('Attempt to modify a readonly table');
    expect(run('getmetatable(cjson.null).__index = {}')).toMatch(/^-ERR /);
    expect(run("return {rawget(_G, 'x'), #ARGV}")).toBe('*0\r\n');
  });
});

describe('faults of Lua 5.1.5 that Redis has mended', () => {
  it('a function with many parameters and ... may be called with none (CVE-2014-5461)', () => {
    const parameters = Array.from({ length: 150 }, (_, i) => `p${i}`).join(', ');
    const body = `local function wide(${parameters}, ...) local rest = ... return p149 == nil and 1 end
      local function deep(levels) if levels == 0 then return (wide()) end return (deep(levels - 1)) end
      local sum = 0
      for levels = 0, 199 do sum = sum + coroutine.wrap(deep)(levels) end
      collectgarbage()
      return sum`;
    expect(engineOf()(body)).toBe(':200\r\n');
  });

  it('unpack refuses more results than an int counts (CVE-2025-46817)', () => {
    const run = engineOf();
    for (const range of ['0, 2^31 - 1', '-2, 2^31 - 1', '-2^31, 2^31 - 1'])
      expect(run(`return unpack({1}, ${range})`)).toContain('too many results to unpack');
  });

  it('load refuses a source that is longer than the memory (CVE-2025-46819)', () => {
    const body = `local piece, left = (' '):rep(2^20), 300
      return select(2, load(function() left = left - 1 return left > 0 and piece or nil end))`;
    expect(engineOf()(body)).toContain('not enough memory');
  });

  it.each([
    ['nil', '(load)'],
    ["'=name\\0rest'", 'name'],
  ])('a chunk keeps the name %s while its reader collects garbage (CVE-2025-49844)', (given, shown) => {
    // After an empty piece Lua asks once more, and has made the name by then.
    const body = `local pieces, kept = {'', 'x x'}, {}
      return select(2, load(function()
        collectgarbage()
        for i = 1, 1000 do kept[i] = ('=%06d'):format(i) end
        return table.remove(pieces, 1)
      end, ${given}))`;
    expect(engineOf()(body)).toContain(`\n${shown}:1: '=' expected`);
  });
});

it('the patches are refused for any other binary', () => {
  expect(() => patched(new Uint8Array(300_000))).toThrow('is not the one of wasmoon-lua5.1');
});
