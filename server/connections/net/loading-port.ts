import type { Socket } from 'node:net';
import type { ListenerTls } from '../../../cluster/transport/index.js';
import type { SettingValues } from '../../settings/config/index.js';
import { identityOf, readFiles } from '../../settings/tls/index.js';
import { ClientPorts } from './client-ports.js';
import { endSoon } from './connection.js';

export const LOADING =
  'LOADING RingKV is checking its whole database, because its last runs ended uncleanly soon after starting: retry when the check is done, which may take minutes';

/**
 * Answers clients with LOADING during a long start, as Redis does. A health probe that found the port closed
 * would get the node killed. Returns a function that frees the port.
 */
export async function openLoadingPort(values: SettingValues): Promise<() => void> {
  const sockets = new Set<Socket>();
  const tls = {
    clients: tlsOf(values, values.tls),
    tlsPort: tlsOf(values, values.tlsPort === 0 ? 'no' : 'yes'),
  };
  const options = { maxWaiting: () => values.tcpBacklog, refused: () => {} };
  const ports = new ClientPorts(values, tls, options, (socket) => {
    sockets.add(socket);
    socket.on('error', () => {});
    socket.on('close', () => sockets.delete(socket));
    socket.once('data', () => {
      socket.write(`-${LOADING}\r\n`);
      endSoon(socket);
    });
  });
  await ports.listen();
  return () => {
    ports.close();
    for (const socket of sockets) socket.destroy();
  };
}

function tlsOf(values: SettingValues, use: SettingValues['tls']): ListenerTls | undefined {
  if (use === 'no') return undefined;
  const { identity } = identityOf(readFiles(values));
  return {
    identity: () => identity,
    optional: use === 'optional',
    asksForCertificate: () => values.tlsAuthClients,
  };
}
