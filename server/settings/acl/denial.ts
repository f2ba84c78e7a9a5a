/** Why a user may not run a command. */
export interface Denial {
  /**
   * `pattern`: SORT with BY or GET, by a user that may not read every key. Redis counts that as an error of
   * SORT itself, and does not log it.
   */
  readonly reason: 'command' | 'key' | 'channel' | 'pattern';
  /** The command's name, the key, the channel, or the option of SORT. */
  readonly object: string;
}

/** As ACL DRYRUN tells it. */
export function denialText({ reason, object }: Denial, userName: string): string {
  const what = reason === 'command' ? 'run' : 'access';
  return `User ${userName} has no permissions to ${what} the '${object}' ${reason}`;
}

/** The error that the command is answered with. It names neither key nor channel. */
export function denialLine(denial: Denial, userName: string): string {
  const { reason, object } = denial;
  if (reason === 'pattern') return `ERR ${object} option of SORT denied due to insufficient ACL permissions.`;
  return `NOPERM ${reason === 'command' ? denialText(denial, userName) : `No permissions to access a ${reason}`}`;
}
