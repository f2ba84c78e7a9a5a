import type { RowSpec } from '../table/index.js';
import type { Awaited, ServerCommandSpec } from './server-call.js';

/** Or an error line. */
export type ParseAwaited = (argv: readonly string[]) => Awaited | string;

/** A command that waits until there is something to take. */
export interface BlockingSpec extends ServerCommandSpec {
  readonly awaits: ParseAwaited;
}

/** What a command with these arguments waits for; undefined: nothing, or they are wrong. */
export function awaitedBy(spec: RowSpec, argv: readonly string[]): Awaited | undefined {
  const awaited = 'awaits' in spec ? (spec as BlockingSpec).awaits(argv) : undefined;
  return typeof awaited === 'string' ? undefined : awaited;
}
