import { CommandError, Errors } from '../../protocol/resp/index.js';

/** Ends the command with an error of the time series module. */
export function fail(text: string): never {
  throw new CommandError(`ERR TSDB: ${text}`);
}

export function wrongArity(command: string): never {
  throw new CommandError(Errors.arity(command.toLowerCase()));
}

/**
 * The index of an option's name, which is given in lower case, or -1. Like Redis, it takes the first such
 * word wherever it stands, even among labels. Clients rely on that: some send options behind the labels.
 */
export function indexOfWord(argv: readonly string[], word: string, from: number): number {
  for (let at = from; at < argv.length; at++)
    if (argv[at].length === word.length && argv[at].toLowerCase() === word) return at;
  return -1;
}
