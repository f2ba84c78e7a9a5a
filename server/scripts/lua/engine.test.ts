import { describe, expect, it } from 'vitest';
import { ReplyWriter } from '../../resp/reply.js';
import { readScript, type Script } from '../script-text.js';
import { LuaEngine, ScriptTimeout } from './engine.js';
import type { ScriptCalls } from './redis-library.js';

// What scripts are answered is compared with redis-server in `compat-tests/cases/scripts.ts`.

const NO_CALLS: ScriptCalls = { resp: 2, command: () => '+OK\r\n', isCommand: () => true, log: () => {} };

function engineOf(maxMs = 0): (body: string, calls?: ScriptCalls, args?: readonly string[]) => string {
  const engine = new LuaEngine(
    () => performance.now(),
    () => maxMs,
  );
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

  it('get an error for more memory than there is for them', () => {
    const run = engineOf();
    const reply = run("local text = 'x' while true do text = text .. text end");
    expect(reply).toMatch(/^-ERR .*not enough memory/);
    expect(run('return 5')).toBe(':5\r\n');
  });

  it('find nothing that another has left', () => {
    const run = engineOf();
    for (const change of ['x = 1', 'redis.x = 1', 'string.len = nil', "rawset(_G, 'x', 1)", 'ARGV = nil'])
      expect(run(change)).toContain('Attempt to modify a readonly table');
    expect(run("return {rawget(_G, 'x'), #ARGV}")).toBe('*0\r\n');
  });
});
