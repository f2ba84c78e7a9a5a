import { createHash } from 'node:crypto';

/**
 * What a script says about itself in its first line
 * (https://redis.io/docs/latest/develop/programmability/eval-intro/#eval-flags).
 */
export type ScriptFlag = 'no-writes' | 'allow-oom' | 'allow-stale' | 'no-cluster' | 'allow-cross-slot-keys';

const FLAGS: ReadonlySet<string> = new Set<ScriptFlag>([
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
]);

/** A script as EVAL brings it. */
export interface Script {
  readonly sha: string;
  readonly body: string;
  /** Null where it has no first line of the kind: then it may do everything. */
  readonly flags: ReadonlySet<string> | null;
  /** What is given to Lua: the lines keep their numbers. */
  readonly code: string;
}

/**
 * Whether a script with these flags may not begin above `maxmemory`. One without flags may, and its calls are
 * judged one by one.
 */
export function needsMemory(flags: ReadonlySet<string> | null): boolean {
  return flags !== null && !flags.has('allow-oom') && !flags.has('no-writes');
}

export function sha1hex(bytes: string): string {
  return createHash('sha1').update(bytes, 'latin1').digest('hex');
}

/** Or an error line. */
export function readScript(body: string): Script | string {
  const sha = sha1hex(body);
  if (!body.startsWith('#!')) return { sha, body, flags: null, code: body };
  const end = body.indexOf('\n');
  if (end < 0) return 'ERR Invalid script shebang';
  const [engine, ...options] = body
    .slice(0, end)
    .trimEnd()
    .split(/[ \t]+/);
  if (engine !== '#!lua') return `ERR Unexpected engine in script shebang: ${engine}`;
  const flags = new Set<string>();
  for (const option of options) {
    if (!option.startsWith('flags=')) return `ERR Unknown lua shebang option: ${option}`;
    if (option === 'flags=') continue;
    for (const flag of option.slice('flags='.length).split(',')) {
      if (!FLAGS.has(flag)) return `ERR Unexpected flag in script shebang: ${flag}`;
      flags.add(flag);
    }
  }
  return { sha, body, flags, code: body.slice(end) };
}
