import { logDenial } from '../../../commands/index.js';
import type { ClientState, QueuedCommand } from '../../../connections/client/index.js';
import { type ReplyBytes, ReplyWriter } from '../../../connections/resp/index.js';
import { parseInt32 } from '../../../formats/index.js';
import { type Denial, denialLine } from '../../../settings/acl/index.js';
import type { ServerContext } from '../../call/index.js';

const CHANGED =
  'NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: no permission to';
const REASONS = {
  command: 'execute the command or subcommand',
  key: 'touch the specified keys',
  channel: 'access one of the channels used as arguments',
} as const;

/** A transaction without the commands that its user may not run at the time of EXEC. */
export interface Rechecked {
  readonly allowed: readonly QueuedCommand[];
  /** The replies of all commands, from those of the allowed ones. Logs the denials. */
  withDenials(replies: readonly ReplyBytes[]): readonly ReplyBytes[];
}

/** The database that the next command finds. */
export function databaseAfter({ row, argv, db }: QueuedCommand, { settings }: ServerContext): number {
  const chosen = row.spec.name === 'select' ? parseInt32(argv[1]) : undefined;
  return chosen !== undefined && chosen >= 0 && chosen < settings.values.databases ? chosen : db;
}

/** As in Redis, a command that is denied gets an error in its place, and the others run. Null: none is denied. */
export function recheck(
  queued: readonly QueuedCommand[],
  client: ClientState,
  server: ServerContext,
): Rechecked | null {
  const { name, rights } = client.user;
  if (rights.isAll) return null;
  const denials = queued.map(({ row, argv }) => rights.denial(row, argv));
  if (denials.every((denial) => denial === null)) return null;
  const allowed: QueuedCommand[] = [];
  // A SELECT may be among the denied.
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
    allowed,
    withDenials(replies) {
      let next = 0;
      return denials.map((denial) => (denial === null ? replies[next++] : refuse(denial)));
    },
  };
}
