import type { RecordsAtOneMoment } from '../../../../cluster/consensus/index.js';
import type { KeyWithDbAndSlot } from '../../../../cluster/replication/index.js';
import { SERIAL } from '../../../../cluster/ring/index.js';
import { maxKeysWithoutSizeCheck } from '../../../settings/config/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';

/**
 * Runs reads of one connection on this node, with records fetched from the shards' leaders, if all those
 * records are short. Otherwise it calls `orElse`, and has changed nothing.
 */
export function runReadsOnLeaderRecords(
  host: ExecHost,
  calls: readonly CommandCall[],
  orElse: () => void,
): void {
  if (!calls.every((call) => mayUseBorrowedRecords(host, call))) return orElse();
  if (host.objection(calls[0]) !== null) return orElse();
  const giveUp = (): void => {
    for (const call of calls) call.keys.clear();
    orElse();
  };
  const keys = takeKeysToBorrow(host, calls);
  if (keys === undefined) return giveUp();
  host.reads.borrowed.read(keys, (moment) => {
    if (moment === undefined) return giveUp();
    let at = 0;
    for (const call of calls) at = answerFromBorrowedRecords(host, call, moment, at);
  });
}

/** Adds its keys to each call, and returns them all, or undefined if a call has too many. */
export function takeKeysToBorrow(
  { server }: ExecHost,
  calls: readonly CommandCall[],
): KeyWithDbAndSlot[] | undefined {
  const keys: KeyWithDbAndSlot[] = [];
  for (const call of calls) {
    call.command.takeOwnKeys();
    for (let i = 0; i < call.keys.count; i++) keys.push(call.keys.at(i));
  }
  const most = maxKeysWithoutSizeCheck(server.settings.values);
  return calls.some((call) => call.keys.count > most) ? undefined : keys;
}

/** Runs a read whose records begin at the index `at`. Returns the index behind them. */
export function answerFromBorrowedRecords(
  { server, reads }: ExecHost,
  call: CommandCall,
  moment: RecordsAtOneMoment,
  at: number,
): number {
  const { command, keys } = call;
  const end = at + keys.count;
  for (let i = 0; i < keys.count; i++) server.hotKeys.counts.read(command.db, keys.at(i).key);
  reads.cached.count('quorumReads', keys.slot, keys.count, false);
  call.now = moment.now;
  call.readAtOnce(moment.records.slice(at, end));
  return end;
}

export function mayUseBorrowedRecords({ coordinator, server }: ExecHost, call: CommandCall): boolean {
  if (!server.settings.values.shortReads) return false;
  const { row, argv, client } = call.command;
  if (!row.isShort || row.savesResult !== undefined || call.followsLinks || call.mayPause) return false;
  if (client.tracking !== null || call.readLevel === SERIAL || row.mayReplyAtLength(argv, false))
    return false;
  return coordinator.aboveMajority(call) === 0;
}
