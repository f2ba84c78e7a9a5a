import {
  isOnlyOfRedis,
  printWords,
  REPEATED_FLAGS,
  SETTINGS,
  type SettingName,
  YES_NO,
} from '../config/index.js';

/**
 * Takes the flags that only redis-server has out of a command line. As there, each has all words up to the next flag (`--save 60 1`), and a single
 * word may hold several (`--save "60 1"`).
 */
export function takeRedisFlags(args: readonly string[]): { flags: Record<string, string>; rest: string[] } {
  const flags: Record<string, string> = {};
  const rest: string[] = [];
  for (let i = 0; i < args.length; i++) {
    const [, name, attached] = /^--([^=]+)(?:=(.*))?$/s.exec(args[i]) ?? [];
    if (name === undefined || !isOnlyOfRedis(name)) {
      rest.push(args[i]);
      // The value of a flag of ours may look like a flag: a password, say.
      if (name !== undefined && attached === undefined && needsValue(name))
        rest.push(...args.slice(++i, i + 1));
      continue;
    }
    const words = attached === undefined ? [] : [attached];
    while (i + 1 < args.length && !args[i + 1].startsWith('--')) words.push(args[++i]);
    const text = words.length === 1 && name !== 'include' ? words[0] : printWords(words);
    flags[name] = REPEATED_FLAGS.has(name) && name in flags ? `${flags[name]} ${text}` : text;
  }
  return { flags, rest };
}

function needsValue(name: string): boolean {
  return Object.hasOwn(SETTINGS, name) && SETTINGS[name as SettingName].kind.allowed !== YES_NO;
}
