import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';

/** The files redis-cli is given by its options of the same names; undefined: none. */
export interface TlsFiles {
  readonly cacert: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

export interface NodePort {
  readonly host: string;
  readonly port: number;
  /** undefined: without TLS. */
  readonly tls?: TlsFiles | undefined;
}

/** A host with a slash is the path of a Unix socket. */
export function endpointOf({ host, port }: NodePort): { path: string } | { host: string; port: number } {
  return host.includes('/') ? { path: host } : { host, port };
}

/**
 * Calls a node's port for clients; `ready` runs when it may be written to. `verify`: see `tlsOptions`. Throws
 * when a file cannot be read.
 */
export function call(node: NodePort, verify: boolean, ready: () => void): Socket {
  const { host, port, tls } = node;
  if (tls === undefined) return connect(endpointOf(node), ready);
  return connectTls({ host, port, ...tlsOptions(tls, verify) }, ready);
}

/**
 * With `verify` a node's certificate has to be signed by an authority of `cacert`, or by one the system
 * knows; as with redis-cli, whatever its name. Throws when a file cannot be read.
 */
export function tlsOptions(tls: TlsFiles, verify: boolean): ConnectionOptions {
  const read = (path: string | undefined): Buffer | undefined =>
    path === undefined ? undefined : readFileSync(path);
  const [ca, cert, key] = [tls.cacert, tls.cert, tls.key].map(read);
  return { ca, cert, key, rejectUnauthorized: verify, checkServerIdentity: () => undefined };
}
