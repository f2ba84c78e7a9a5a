import { reportOf } from '../../monitoring/info/index.js';
import { REPORT } from '../../monitoring/observe/index.js';
import { ORIGIN, type ServerContext, SYNC_LOG, TELL_EVENTS, TELL_IMPORT } from '../call/index.js';

/**
 * Questions between nodes that the server answers, with their numbers on the wire: frozen. Those of the
 * keyspace are below them.
 */
export const Question = {
  HotKeys: 64,
  Scripts: 65,
  Report: REPORT,
  SyncLog: SYNC_LOG,
  Origin: ORIGIN,
  Import: TELL_IMPORT,
  Events: TELL_EVENTS,
  /** `server/connections/sentinel` answers it. */
  Sentinel: 87,
} as const;

/** False: it is not for the server. */
export function answered(
  server: ServerContext,
  question: number,
  payload: string,
  reply: (answer: string) => void,
): boolean {
  if (question === Question.HotKeys) reply(server.hotKeys.tell());
  else if (question === Question.Scripts) server.scripts.answer(payload, reply);
  else if (question === Question.Report) reply(JSON.stringify(reportOf(server)));
  else if (question === Question.SyncLog) server.syncedCopies.answer(reply);
  else if (question === Question.Origin) server.origin.answer(payload, reply);
  else if (question === Question.Import) server.followed.answer(payload, reply);
  else if (question === Question.Events) server.sharedEvents.answer(payload, reply);
  else return false;
  return true;
}
