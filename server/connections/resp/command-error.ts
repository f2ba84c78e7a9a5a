const NOTHING_APPLIED = '; nothing was applied';

/** Ends a command with this error line, before it has changed anything. */
export class CommandError extends Error {}

/**
 * An error that Redis would not give, such as one of a size. Programs are not written for it, so it ends the
 * whole script or transaction, which leaves nothing. `redis.pcall` does not catch it.
 */
export class Refusal extends CommandError {
  constructor(reason: string) {
    super(reason + NOTHING_APPLIED);
  }
}

/** The line of a `Refusal` without its outcome. */
export function reasonOf(refusal: string): string {
  return refusal.slice(0, -NOTHING_APPLIED.length);
}

/** Whether an error line, perhaps from another node, is that of a `Refusal`. */
export function isRefusal(line: string): boolean {
  return line.endsWith(NOTHING_APPLIED);
}
