import { parseInt64 } from '../../protocol/formats/index.js';
import { Errors, type ReplyWriter } from '../../protocol/resp/index.js';
import type { ServerCommandSpec } from '../../services/call/index.js';
import { NO_KEYS } from '../../services/table/index.js';
import { checkedTimeout } from '../collections/blocking.js';

/**
 * WAITAOF sets no timer for a timeout longer than this. A disk sync ends much sooner, and the timer cannot be
 * cancelled.
 */
const LONGEST_TIMER_MS = 60_000;

/**
 * WAITAOF reports the first synced copy as the local one, whichever node holds it, and the others as
 * replicas.
 */
export const waitaof: ServerCommandSpec = {
  name: 'waitaof',
  arity: 4,
  flags: ['blocking'],
  keys: NO_KEYS,
  since: '7.2.0',
  group: 'generic',
  summary: 'Syncs the writes of this connection to disk, and tells how many copies are safe',
  note: 'It covers the writes since the previous `WAITAOF`. All members sync once, whatever `appendfsync` says, and then it answers, also with fewer copies than asked for: check the reply. It counts the copies that the write level guarantees, less one for each member that does not confirm, and one at most if the ring has changed since. The first copy counts as local. In a transaction or script it counts none',
  complexity: 'O(N) for N members',
  syntax: 'WAITAOF numlocal numreplicas timeout',
  extraCategories: ['@connection'],
  notInGroup: true,
  run(call) {
    const { argv, client, reply, server } = call;
    const [local, replicas, timeout] = argv.slice(1).map(parseInt64);
    if (local === undefined) return reply.error(Errors.notInteger);
    if (local < 0 || local > 1) return reply.error('ERR value is out of range, value must between 0 and 1');
    if (replicas === undefined || replicas < 0)
      return reply.error('ERR value is out of range, must be positive');
    if (timeout === undefined) return reply.error('ERR timeout is not an integer or out of range');
    const timeoutMs = checkedTimeout(Number(timeout));
    if (typeof timeoutMs === 'string') return reply.error(timeoutMs);
    if (call.isInner || server.topology() === null) return writeCopies(reply, 0);
    const wanted = Math.max(Number(local), replicas > 0 ? Number(replicas) + 1 : 0);
    const late = call.later();
    let known = 0;
    let isAnswered = false;
    const answer = (): void => {
      if (isAnswered) return;
      isAnswered = true;
      writeCopies(late.reply, known);
      late.done();
    };
    if (timeoutMs > 0 && timeoutMs <= LONGEST_TIMER_MS) server.setTimer(timeoutMs, answer);
    server.syncedCopies.sync(client, (copies, isFinal) => {
      known = copies;
      if (isFinal || copies >= wanted) answer();
    });
  },
};

function writeCopies(reply: ReplyWriter, copies: number): void {
  reply.array(2);
  reply.integer(Math.min(copies, 1));
  reply.integer(Math.max(copies - 1, 0));
}
