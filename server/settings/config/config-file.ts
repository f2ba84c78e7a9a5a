import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { globMatch } from '../../formats/index.js';
import { type ConfigLine, parseLine } from './config-line.js';
import { replaceFile } from './replace-file.js';

/** Of Unix, of Windows, also where a program has doubled them, and of old Macs. */
const LINE_END = /\r*\n|\r/;
const WILDCARD = /[*?[]/;
export const STANDARD_INPUT = '-';

/** Standard input can be read only once, and CONFIG REWRITE reads the settings again. */
let input: Buffer | undefined;

/**
 * The lines of a config file, and of those that it includes in their place. What cannot be read is added to
 * `wrong`.
 */
export function readConfigFile(path: string, wrong: string[], within: readonly string[] = []): ConfigLine[] {
  const attempt = <T>(read: () => readonly T[]): readonly T[] => {
    try {
      return read();
    } catch (error) {
      wrong.push((error as Error).message);
      return [];
    }
  };
  const include = (file: string): ConfigLine[] => readConfigFile(file, wrong, [...within, path]);
  const lines = attempt(() => linesOf(path, within));
  return lines.flatMap((text, i) =>
    attempt(() => {
      const line = parseLine(text, `${path} line ${i + 1}`);
      if (line === undefined) return [];
      return line.name === 'include' ? line.words.flatMap(filesLike).flatMap(include) : [line];
    }),
  );
}

function linesOf(path: string, within: readonly string[]): string[] {
  try {
    if (within.includes(path)) throw new Error('it includes itself');
    if (path === STANDARD_INPUT) input ??= readFileSync(0);
    return textOf(path === STANDARD_INPUT ? input! : readFileSync(path)).split(LINE_END);
  } catch (error) {
    throw new Error(`the config file ${path} cannot be read: ${(error as Error).message}`);
  }
}

/** Without the byte order mark that editors on Windows write. */
function textOf(file: Buffer): string {
  const mark = file.toString('latin1', 0, 2);
  const encoding = mark === '\xff\xfe' ? 'utf-16le' : mark === '\xfe\xff' ? 'utf-16be' : 'utf-8';
  return new TextDecoder(encoding).decode(file);
}

/** As glob(3) finds them, in the order of their names; with a wildcard none is no error. */
function filesLike(pattern: string): string[] {
  if (!WILDCARD.test(pattern)) return [pattern];
  const name = basename(pattern);
  return filesLike(dirname(pattern)).flatMap((folder) =>
    (statSync(folder, { throwIfNoEntry: false })?.isDirectory() ? readdirSync(folder) : [])
      .filter((one) => globMatch(name, one) && !one.startsWith('.'))
      .sort()
      .map((one) => join(folder, one)),
  );
}

/**
 * Puts lines into a config file, by the settings that they set: where the file sets one of these (`settingOf`
 * says which a line sets), the new line takes its place, and others go to the end. `check`: see
 * `replaceFile`.
 */
export function rewriteConfigFile(
  given: string,
  settings: ReadonlyMap<string, string>,
  settingOf: (line: ConfigLine) => string,
  check: (path: string) => void,
): void {
  const path = realpathSync(given);
  const left = new Map(settings);
  const text = textOf(readFileSync(path));
  const end = LINE_END.exec(text)?.[0] ?? '\n';
  const lines = text.split(LINE_END);
  if (lines.at(-1) === '') lines.pop();
  const kept = lines.flatMap((old) => {
    const line = parseLine(old, path);
    const name = line === undefined ? '' : settingOf(line);
    if (!settings.has(name)) return [old];
    const own = left.get(name);
    left.delete(name);
    // A setting that stands twice is kept once: the last line would have won.
    return own === undefined ? [] : [own];
  });
  replaceFile(path, [...kept, ...left.values(), ''].join(end), check);
}
