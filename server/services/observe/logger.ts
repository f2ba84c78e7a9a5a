import pino, { type Logger } from 'pino';
import { prettyFactory } from 'pino-pretty';
import type { SettingValues } from '../../settings/config/index.js';
import { standardOutput } from './log-output.js';

/**
 * Creates the logger, which writes text or JSON to standard output as `log-format` says. `auto` means text on
 * a terminal, and JSON elsewhere.
 */
export function makeLogger(values: SettingValues): Logger {
  const output = standardOutput();
  const forPeople =
    values.logFormat === 'pretty' || (values.logFormat === 'auto' && process.stdout.isTTY === true);
  const level = values.logLevel;
  if (!forPeople) return pino({ level, base: null, timestamp: pino.stdTimeFunctions.isoTime }, output);
  const toText = prettyFactory({
    colorize: process.stdout.isTTY === true,
    translateTime: 'SYS:HH:MM:ss.l',
  });
  return pino({ level, base: null }, { write: (line) => output.write(toText(line)) });
}
