import type { ClientState } from '../../connections/client/index.js';
import { Errors } from '../../connections/resp/index.js';
import { clientRow } from './connection-row.js';

/**
 * What a client can use before its node stops. Libraries ask for an external endpoint when their configured
 * address is public or of their own machine: such a client has come from outside, or through a tunnel, and is
 * told none.
 */
const MOVES_TO: ReadonlyMap<string, ClientState['movesTo']> = new Map([
  ['internal-ip', 'endpoint'],
  ['internal-fqdn', 'endpoint'],
  ['external-ip', null],
  ['external-fqdn', null],
  ['none', 'own'],
]);

/**
 * The handshake of client libraries that leave a node before it stops, without an error to the application
 * (https://redis.io/docs/latest/develop/clients/sch/): node-redis, redis-py, Jedis, go-redis and Lettuce ask
 * for it by themselves on RESP3.
 */
export const clientMaintNotifications = clientRow({
  name: 'client|maint_notifications',
  arity: -3,
  since: '0.1.0',
  summary: 'Controls whether this connection is told to connect elsewhere before this node stops',
  complexity: 'O(1)',
  syntax:
    'CLIENT MAINT_NOTIFICATIONS <ON | OFF> [MOVING-ENDPOINT-TYPE <INTERNAL-IP | INTERNAL-FQDN | EXTERNAL-IP | EXTERNAL-FQDN | NONE>]',
  run({ argv, client, reply }) {
    const [, , state, option, type = 'external-ip'] = argv;
    const isComplete = option === undefined || argv.length === 5;
    const isKnown = option === undefined || option.toLowerCase() === 'moving-endpoint-type';
    const movesTo = MOVES_TO.get(type.toLowerCase());
    if (!/^(on|off)$/i.test(state) || !isComplete || !isKnown || movesTo === undefined)
      return reply.error(Errors.syntax);
    const isOn = state.toLowerCase() === 'on';
    if (isOn && client.resp !== 3)
      return reply.error('ERR maintenance notifications need RESP3: send HELLO 3 first');
    client.movesTo = isOn ? movesTo : null;
    reply.ok();
  },
});
