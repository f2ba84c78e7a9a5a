import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { hostname as machineName } from 'node:os';
import { isLoopback } from '../../../cluster/transport/index.js';
import type { SettingValues } from '../../settings/config/index.js';
import { refuse } from './answer.js';

type Values = Pick<SettingValues, 'httpHost' | 'httpAllowedHosts'>;

/** Proxies add these. So may a page, but only to requests for its own host and port. */
const FORWARDING = ['forwarded', 'x-forwarded-for', 'x-forwarded-host', 'x-forwarded-proto', 'x-real-ip'];
const PRIVATE = /\.(internal|localdomain)$/;

/**
 * Without a password only loopback protects the port, and the user's browser is on loopback too. Refuses what
 * it sends for another site's page: that site is named in `Origin`, or in `Host` if it has pointed its own
 * name at 127.0.0.1 (DNS rebinding). `isOpen`: the default user needs no password.
 */
export function refuseForeignSites(request: IncomingMessage, values: Values, isOpen: boolean): void {
  if (!isOpen || !isLoopback(values.httpHost)) return;
  const { headers, httpVersion, socket } = request;
  // No page can make a browser speak HTTP/1.0, as nginx does, or send Via.
  if (httpVersion === '1.0' || headers.via !== undefined) return;
  const allowed = [machineName(), ...values.httpAllowedHosts.split(',')].map((one) =>
    one.trim().toLowerCase(),
  );
  const host = siteOf(`http://${headers.host}`);
  const isOurName = host !== undefined && (isOfNoSite(host.name) || allowed.includes(host.name));
  const isForwarded = FORWARDING.some((name) => name in headers);
  // A page that reaches us directly has to name our port; a proxy listens on another.
  if (isForwarded && (isOurName || host?.port !== socket.localPort)) return;
  if (!isOurName) refuseSite('Host', headers.host);
  if (headers.origin === undefined || headers['sec-fetch-site'] === 'same-origin') return;
  const origin = siteOf(headers.origin);
  if (
    origin === undefined ||
    !(origin.name === host.name || isLocal(origin.name) || allowed.includes(origin.name))
  )
    refuseSite('Origin', headers.origin);
}

function siteOf(url: string): { readonly name: string; readonly port: number } | undefined {
  if (!URL.canParse(url)) return undefined;
  const { hostname, port } = new URL(url);
  return hostname === '' ? undefined : { name: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 80) };
}

function isLocal(name: string): boolean {
  return isIP(name) === 0 ? /(^|\.)localhost$/.test(name) : isLoopback(name);
}

/**
 * Nobody on the internet decides where an address leads, a name without a dot, or a private one such as
 * `host.docker.internal`.
 */
function isOfNoSite(name: string): boolean {
  return isIP(name) !== 0 || !name.includes('.') || PRIVATE.test(name) || isLocal(name);
}

function refuseSite(header: 'Host' | 'Origin', value: string | undefined): never {
  return refuse(
    403,
    'foreign_site',
    `the request was refused because its ${header} header is ${value}, so it may come from another site's page in a browser. To allow it, add that host name to http-allowed-hosts, or set requirepass`,
  );
}
