// RingKV loads no modules. But the arguments of a `loadmodule` line are settings of the built-in ones.

import { MODULE_ARGUMENTS } from '../../types/settings.js';
import type { ConfigLine } from './config-line.js';

/** Matches the files of the modules, of Redis and of Valkey, whose commands RingKV has. */
const BUILT_IN_MODULE = /(?:^|\/)(?:lib)?(?:re|redis?|valkey)?[-_]?(json|search|bloom|timeseries)\b[^/]*$/i;

/** For each module, the setting that each of its arguments stands for. */
const ARGUMENTS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  ...MODULE_ARGUMENTS,
  search: { DEFAULT_DIALECT: 'search-default-dialect' },
};

interface ModuleLine {
  /** The lines of settings that the arguments stand for. */
  readonly lines: readonly ConfigLine[];
  /** A warning about whatever has no effect. */
  readonly note: string | undefined;
}

export function readModuleLine({ words: [path = '', ...words], source }: ConfigLine): ModuleLine {
  const module = BUILT_IN_MODULE.exec(path)?.[1].toLowerCase();
  if (module === undefined)
    return {
      lines: [],
      // Only the path is shown, because any argument of an unknown module may be a password.
      note: `the module ${path} in ${source} is not loaded, so its commands are missing: RingKV has only those of RedisJSON, RediSearch, RedisBloom and RedisTimeSeries`,
    };
  const known = Object.entries(ARGUMENTS[module] ?? {});
  const lines: ConfigLine[] = [];
  const ignored: string[] = [];
  for (let at = 0; at < words.length; at++) {
    const word = words[at];
    const name = known.find(([old, own]) => old === word.toUpperCase() || own === word.toLowerCase())?.[1];
    if (name !== undefined) {
      const whole = words[++at] ?? '';
      const where = `${source} (argument ${word} of loadmodule)`;
      lines.push({ name, words: [whole], whole, wasReadOtherwise: false, source: where });
    } else {
      ignored.push(word);
      if (/password$/i.test(word)) at++;
    }
  }
  const note = `these arguments of the module ${path} in ${source} have no effect in RingKV: ${ignored.join(' ')}`;
  return { lines, note: ignored.length === 0 ? undefined : note };
}
