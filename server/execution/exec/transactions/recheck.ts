import { logDenial } from '../../../commands/index.js';
import { parseInt32 } from '../../../protocol/formats/index.js';
import { type ReplyBytes, ReplyWriter } from '../../../protocol/resp/index.js';
import { type Denial, denialLine } from '../../../services/acl/index.js';
import type { ServerCall, ServerContext } from '../../../services/call/index.js';
import type { QueuedCommand } from '../../../services/client/index.js';

const CHANGED =
  'NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: no permission to';
const REASONS = {
  command: 'execute the command or subcommand',
  key: 'touch the specified keys',
  channel: 'access one of the channels used as arguments',
} as const;

/** The result of checking a transaction's commands against the ACL again at EXEC. */
interface Rechecked {
  /** The commands that are still allowed. */
  readonly queued: readonly QueuedCommand[];
  /**
   * Takes the replies of the allowed commands, and inserts an error for each denied command. Also logs the
   * denials.
   */
  withDenials(replies: readonly ReplyBytes[]): readonly ReplyBytes[];
}

/** Returns the database that is selected after this queued command. */
export function databaseAfter({ row, argv, db }: QueuedCommand, { settings }: ServerContext): number {
  const chosen = row.spec.name === 'select' ? parseInt32(argv[1]) : undefined;
  return chosen !== undefined && chosen >= 0 && chosen < settings.values.databases ? chosen : db;
}

/**
 * Checks the queued commands against the user's current rights. As in Redis, a denied command gets an error
 * as its reply, and the others run.
 */
export function recheck(queued: readonly QueuedCommand[], { client, server }: ServerCall): Rechecked {
  const { name, rights } = client.user;
  const denials = rights.isAll ? [] : queued.map(({ row, argv }) => rights.denial(row, argv));
  if (denials.every((denial) => denial === null)) return { queued, withDenials: (replies) => replies };
  const allowed: QueuedCommand[] = [];
  // Recompute each command's database, because a SELECT may have been denied.
  let { db } = client;
  for (const command of queued.filter((_, i) => denials[i] === null)) {
    allowed.push({ ...command, db });
    db = databaseAfter({ ...command, db }, server);
  }
  const refuse = (denial: Denial): ReplyBytes => {
    logDenial(server, client, denial, 'multi', name);
    const reply = new ReplyWriter();
    reply.error(
      denial.reason === 'pattern' ? denialLine(denial, name) : `${CHANGED} ${REASONS[denial.reason]}`,
    );
    return reply.take();
  };
  return {
    queued: allowed,
    withDenials(replies) {
      let next = 0;
      return denials.map((denial) => (denial === null ? replies[next++] : refuse(denial)));
    },
  };
}
