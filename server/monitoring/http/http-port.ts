import { createServer, type IncomingMessage, type RequestListener, type Server } from 'node:http';
import { createServer as createTls, Server as TlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import type { TlsFiles } from '../../../cluster/transport/index.js';
import type { HttpHost } from './http-clients.js';
import { Metrics } from './metrics.js';
import { routes } from './routes.js';

/** A request whose head or body takes longer than that is given up, ms. */
const REQUEST_TIMEOUT_MS = 60_000;
/** A longer head gets 431. A key of 64 KB fits, with each byte percent-encoded. */
const MOST_HEAD_BYTES = 208 * 1024;

/** What it shows by TLS, and how it hears of other files. */
interface HttpTls {
  readonly identity: TlsFiles;
  renewed: (identity: TlsFiles) => void;
}

/** The optional HTTP port: health and metrics for machines that watch, and keys by GET, PUT and DELETE. */
export class HttpPort {
  private readonly metrics: Metrics;
  private readonly http: Server;

  /** `tls`: undefined: it speaks plain HTTP. */
  constructor(host: HttpHost, tls: HttpTls | undefined) {
    this.metrics = new Metrics(host.server);
    // HTTP/1.0 need not name a host.
    const listener = getRequestListener(routes(host, this.metrics).fetch, { hostname: 'localhost' });
    const serve: RequestListener = (request, response) => void listener(withKeyAside(request), response);
    const options = { requestTimeout: REQUEST_TIMEOUT_MS, maxHeaderSize: MOST_HEAD_BYTES };
    // Probes have no certificate, so `Visitor` judges each request.
    const asking = { requestCert: host.server.settings.values.tls !== 'no', rejectUnauthorized: false };
    this.http =
      tls === undefined
        ? createServer(options, serve)
        : createTls({ ...options, ...asking, ...tls.identity }, serve);
    // Or Node.js would ask for each body, also for one that is going to be refused.
    this.http.on('checkContinue', serve);
    if (tls !== undefined) tls.renewed = (identity) => this.renew(identity);
  }

  /** Resolves with the port. */
  listen(hostName: string, port: number): Promise<number> {
    return new Promise((resolve, reject) => {
      this.http.once('error', reject);
      this.http.listen(port, hostName, () => resolve((this.http.address() as AddressInfo).port));
    });
  }

  /** New connections are shown these files. */
  private renew({ cert, key, ca }: TlsFiles): void {
    if (this.http instanceof TlsServer) this.http.setSecureContext({ cert, key, ca });
  }

  /** Requests under way are answered, unless that takes longer; resolves when all connections have ended. */
  close(patienceMs: number): Promise<void> {
    this.metrics.stop();
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.http.closeAllConnections(), patienceMs);
      this.http.close(() => {
        clearTimeout(timer);
        resolve();
      });
      this.http.closeIdleConnections();
    });
  }
}

/** A key is no path: as part of a URL, `a/../b` would become `b`, and `%2E%2E` be refused. */
function withKeyAside(request: IncomingMessage): IncomingMessage {
  const [, rawKey, query] = /^\/kv\/([^?]*)(.*)/.exec(request.url ?? '') ?? [];
  return rawKey === undefined ? request : Object.assign(request, { url: `/kv/${query}`, rawKey });
}
