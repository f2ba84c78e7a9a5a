import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ReplyWriter } from '../../connections/resp/reply.js';
import { readScript, type Script } from '../script-text.js';
import { LuaEngine, ScriptTimeout } from './engine.js';
import { PatternSteps } from './pattern-steps.js';

const latin1 = (text: string): Uint8Array => Buffer.from(text, 'latin1');

function luaOf(maxMs: number): (body: string, ...args: string[]) => string {
  const engine = new LuaEngine(
    () => performance.now(),
    () => maxMs,
    { bytes: 256 << 20, copiedBytes: 256 << 20 },
  );
  return (body, ...args) => {
    const reply = new ReplyWriter();
    const calls = { resp: 2, command: () => '', check: () => '', log: () => {} } as const;
    engine.run(readScript(body) as Script, { keys: [], args }, calls, reply);
    return [reply.take()].flat().join('');
  };
}

describe('searches for a pattern', () => {
  it('end in time, whichever function asks', () => {
    const lua = luaOf(30);
    const text = "local text = string.rep('a', 3000) ";
    const searches = [
      "return text:find('.-.-.-.-b')",
      "return string.match(text, 'a*a*a*a*b')",
      "return text:gsub('(a+)%1(a*)%2b', '')",
      "for word in text:gmatch('a*a*a*a*b') do return word end",
      "return pcall(string.find, text, 'a?a*.-a+b')",
      "text = text:rep(1000) return text:find(text:sub(2, 1500000) .. 'b', 1, true)",
    ];
    for (const search of searches) expect(() => lua(text + search), search).toThrow(ScriptTimeout);
    expect(lua(`${text}return text:find('a+$')`)).toBe(':1\r\n');
  });

  it('end in time when the same script runs again', () => {
    const lua = luaOf(30);
    const script = `for word in ('${'a'.repeat(400)}'):gmatch('a*a*a*b') do return word end`;
    for (let i = 0; i < 3; i++) expect(() => lua(script)).toThrow(ScriptTimeout);
  });

  it('keep their errors', () => {
    const lua = luaOf(1000);
    expect(lua("return ('x'):rep(5000):find('[a*a*a*')")).toMatch(/malformed pattern \(missing '\]'\)/);
    expect(lua("return string.find({}, 'a')")).toMatch(
      /bad argument #1 to 'find' \(string expected, got table\)/,
    );
  });

  it('are gone through as Lua does: it finds an end where Lua finds one', () => {
    const lua = luaOf(0);
    const item = fc.constantFrom(
      'a',
      'b',
      '.',
      '%a',
      '%W',
      '[ab]',
      '[^a-b%d]',
      '%bab',
      '%f[b]',
      '(a',
      ')',
      '()',
      '%1',
      '^',
      '$',
    );
    const repeated = fc
      .tuple(item, fc.constantFrom('', '', '*', '+', '-', '?'))
      .map((parts) => parts.join(''));
    const pattern = fc.array(repeated, { maxLength: 6 }).map((parts) => parts.join(''));
    const text = fc
      .array(fc.constantFrom('a', 'b', 'A', '1', ' ', ''), { maxLength: 12 })
      .map((parts) => parts.join(''));
    fc.assert(
      fc.property(text, pattern, (subject, wanted) => {
        const steps = new PatternSteps(latin1(subject), latin1(wanted), () => {});
        const found = lua('local at, to = ARGV[1]:find(ARGV[2]) return at and {at, to}', subject, wanted);
        const [, end] = /^\*2\r\n:\d+\r\n:(\d+)/.exec(found) ?? [];
        if (!found.startsWith('-')) expect(steps.run(0, 1, true)).toBe(end === undefined ? -1 : Number(end));
      }),
      { seed: 5, numRuns: 3000 },
    );
  });
});
