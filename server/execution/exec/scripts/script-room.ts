import { NotAtHand } from '../../../../cluster/replication/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';

export const CLIENT_LEFT = 'ERR the client left while its script waited for memory; nothing was applied';

/**
 * Drops a script that has turned out to be a large request, although its arguments are short. It waits for
 * its turn without holding a key, because the request that has the turn may need one, and then starts again.
 */
export class NeedsRoom extends NotAtHand {}

/**
 * On the client's node, makes the call a large request until it finishes. While a connection has a script
 * under way it begins no other large request, so the script never waits for one that is behind it.
 *
 * `done` gets false if the client has left after a long wait. It may have read its keys to learn the outcome,
 * so the script must not run.
 */
export function makeRoom(host: ExecHost, call: CommandCall, done: (isWanted: boolean) => void): void {
  const { ledger } = host.coordinator;
  const { client, server, startedAt } = call;
  const goOn = (): void =>
    done(!client.hasLeft || server.preciseNow() - startedAt < server.settings.values.requestTimeout);
  // The session books a call only after it has started.
  host.defer(() => {
    if (client.largeCalls > 0) return ledger.whenTurn(goOn);
    ledger.reserveAll((release) => {
      call.onFinish = release;
      goOn();
    });
  });
}
