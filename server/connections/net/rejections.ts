import { refuseByRights } from '../../commands/index.js';
import type { CallOwner, CommandCall, Executor } from '../../execution/exec/index.js';
import type { ClientState } from '../client/index.js';
import { isRefusal, type SkippedCommand } from '../resp/index.js';

/** Answers with an error. It must be the call's turn: this spoils a transaction that an earlier WATCH still looks at. */
export function reject(call: CommandCall, objection: string): void {
  const { client } = call;
  if (objection.startsWith('NOPERM')) refuseByRights(call.server, client, call.row, call.argv);
  client.transaction.spoil();
  call.row.rejectedCalls++;
  call.inStats = false;
  const isExec = call.argv[0].toLowerCase() === 'exec' && !objection.startsWith('ERR unknown command');
  // The row of a command that is too long is not known. Its error is to keep saying that nothing was applied.
  call.isWrite ||= isRefusal(objection);
  call.fail(isExec ? client.transaction.abort(objection) : objection);
}

/** Adds the command to its client's transaction, unless that would not fit into memory. */
export function enqueue(call: CommandCall): void {
  const refusal = call.client.transaction.queue(call.argv, call.row);
  if (refusal !== null) return reject(call, refusal);
  call.inStats = false;
  call.reply.simple('QUEUED');
  call.finish(null);
}

/** The error line for a command that was too long to be read. Its transaction is refused with it. */
export function skippedLine(
  { name, count, bytes }: SkippedCommand,
  { transaction }: ClientState,
  { server }: Executor,
): string {
  return transaction.refuse(transaction.memory.with(server.table.names.find([name]), count, bytes).refusal);
}

/** Makes an unused call the last reply to a client that has broken the protocol. An empty message sends no reply. */
export function endStream(call: CommandCall, client: ClientState, owner: CallOwner, message: string): void {
  const { server } = call;
  call.init(['?'], server.table.none, client, owner, server.nowMs());
  call.startedAt = server.preciseNow();
  client.closeAfterReply = true;
  if (message === '') server.stats.inputLimitCloses++;
  if (message === '') call.finish(null);
  else call.fail(message);
}

/** Sends the client to another node. The call need not wait for its turn: inside a transaction nothing is under way. */
export function redirect(call: CommandCall, line: string): void {
  const { transaction } = call.client;
  if (call.row.spec.name === 'exec') transaction.discard();
  else transaction.spoil();
  call.row.rejectedCalls++;
  call.inStats = false;
  call.fail(line);
}
