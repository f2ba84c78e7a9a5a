import { isLoopback, listenAddresses } from '../../cluster/transport/index.js';
import { BUS_PORT_OFFSET, SettingError, type SettingValues } from '../settings/config/index.js';

/** How others reach this node. Throws SettingError: it is not alone, and nothing says where it is. */
export function announcedHost({ host, announceHost }: SettingValues, alone: boolean): string {
  if (announceHost !== '') return bracketed(announceHost);
  const all = listenAddresses(host).map((one) => one.host);
  const own = all.find((one) => !isLoopback(one)) ?? all[0];
  if (!alone && /^[0.:]+$/.test(own))
    throw new SettingError(
      `host is ${host}, which means all addresses of this machine, so the node cannot start: set announce-host to the address at which other nodes reach this one`,
    );
  return bracketed(own);
}

/** An IPv6 address, as it stands in front of a port. */
function bracketed(host: string): string {
  return host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
}

/** The port for other nodes; 0: any free one. */
export function busPortOf({ busPort, port }: SettingValues): number {
  if (busPort !== -1) return busPort;
  return port === 0 ? 0 : port + BUS_PORT_OFFSET;
}
