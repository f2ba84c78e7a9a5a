import { NotAtHand } from '../../../../cluster/replication/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';

/**
 * Drops a script that has turned out to be a large request, although its arguments are short. It waits for
 * its turn without holding a key, because the request that has the turn may need one, and then starts again.
 */
export class NeedsRoom extends NotAtHand {}

/**
 * On the client's node, makes the call a large request until it finishes. While a connection has a script
 * under way it begins no other large request, so the script never waits for one that is behind it.
 */
export function makeRoom(
  { coordinator: { ledger }, defer }: ExecHost,
  call: CommandCall,
  done: () => void,
): void {
  // The session books a call only after it has started.
  defer(() => {
    if (call.client.largeCalls > 0) return ledger.whenTurn(done);
    ledger.reserveAll((release) => {
      call.onFinish = release;
      done();
    });
  });
}
