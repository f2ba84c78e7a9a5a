import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';

/** Paths of the TLS files, named like the options of redis-cli. A path is undefined if it was not given. */
export interface TlsFiles {
  readonly cacert: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

export interface NodePort {
  readonly host: string;
  readonly port: number;
  /** The files for a TLS connection, or undefined to connect without TLS. */
  readonly tls?: TlsFiles | undefined;
}

/** Returns the options for `net.connect`. A host that contains a slash is the path of a Unix socket. */
export function endpointOf({ host, port }: NodePort): { path: string } | { host: string; port: number } {
  return host.includes('/') ? { path: host } : { host, port };
}

/**
 * Connects to a node's client port, and calls `ready` once connected. With TLS, `verify` says whether to
 * check the node's certificate. Throws if a TLS file cannot be read.
 */
export function call(node: NodePort, verify: boolean, ready: () => void): Socket {
  const { host, port, tls } = node;
  if (tls === undefined) return connect(endpointOf(node), ready);
  return connectTls({ host, port, ...tlsOptions(tls, verify) }, ready);
}

/**
 * Builds the options for a TLS connection. With `verify`, the node's certificate must be signed by a CA in
 * `cacert`, or by a default CA if there is no such file. As in redis-cli, the host name is not checked.
 * Throws if a file cannot be read.
 */
export function tlsOptions(tls: TlsFiles, verify: boolean): ConnectionOptions {
  const read = (path: string | undefined): Buffer | undefined =>
    path === undefined ? undefined : readFileSync(path);
  const [ca, cert, key] = [tls.cacert, tls.cert, tls.key].map(read);
  return { ca, cert, key, rejectUnauthorized: verify, checkServerIdentity: () => undefined };
}
