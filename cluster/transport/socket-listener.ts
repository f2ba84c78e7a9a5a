import {
  type AddressInfo,
  createServer,
  connect as dialTcp,
  type ListenOptions,
  type Server,
  type Socket,
} from 'node:net';
import {
  createServer as createTls,
  connect as dialTls,
  type SecureContext,
  TLSSocket,
  type Server as TlsServer,
} from 'node:tls';
import type { Address } from './address.js';
import { TLS_HELLO } from './handshake.js';
import { listenAddresses } from './listen-address.js';

/** Whoever has said nothing for so long will not begin with TLS, whose clients speak at once, ms. */
const SILENT_MS = 1000;
/** Who has to begin with TLS may be silent for so long, and the handshake may take as long again, ms. */
const HANDSHAKE_MS = 10_000;
const BINDING_BYTES = 32;
const NOTHING = Buffer.alloc(0);

/** Who one is, and whose word one takes for who others are; each in PEM. */
export interface TlsFiles {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca?: Buffer;
}

export interface Identity extends TlsFiles {
  /** Made of the files once: with the authorities of a whole system it takes tens of milliseconds, too long for every call of a node that is down. */
  readonly context: SecureContext;
}

/** TLS on a listening port. */
export interface ListenerTls {
  /** As it is now; another object when anything about this port's TLS has changed. */
  identity(): Identity;
  /** Whoever does not begin with TLS is taken as well. */
  readonly optional: boolean;
  /** Others have to show a certificate that `ca` has signed. */
  asksForCertificate(): boolean;
}

export interface SocketListenerOptions {
  /** undefined: plain TCP. */
  readonly tls?: ListenerTls;
  readonly allowHalfOpen?: boolean;
  /** While it says no, whoever comes is turned away as if nobody listened yet. */
  readonly isOpen?: () => boolean;
  /** So many may be about to begin TLS at once; beyond it the one that has been longest goes. */
  maxWaiting(): number;
  /** Somebody was not let in, since TLS failed. */
  readonly refused: (from: string, reason: string) => void;
}

/** A listening port, on one address or several: plain TCP, TLS, or both on the one port, told apart by the first byte. */
export class SocketListener {
  private readonly servers: Server[] = [];
  private onFailure: (error: Error) => void = () => {};
  /** Shakes hands as `identity`. */
  private tls: TlsServer | undefined;
  private identity: Identity | undefined;
  /** By where they come from. */
  private readonly waiting = new Map<string, Socket>();

  constructor(
    private readonly options: SocketListenerOptions,
    private readonly letIn: (socket: Socket) => void,
  ) {}

  /** `hosts`: see `listenAddresses`. Resolves with the port (0: any free one). Rejects when an address cannot be had. */
  async listen(hosts: string, port: number, backlog?: number): Promise<number> {
    const addresses = listenAddresses(hosts);
    let missing: unknown;
    for (const { host, mayMiss } of addresses) {
      try {
        // `::` alone is also all addresses of IPv4; beside one of these it could not be had.
        port = await this.listenOn({ host, port, backlog, ipv6Only: addresses.length > 1 });
      } catch (error) {
        missing = error;
        const { code } = error as NodeJS.ErrnoException;
        if (code === 'EAFNOSUPPORT' || (mayMiss && code === 'EADDRNOTAVAIL')) continue;
        await this.close();
        throw error;
      }
    }
    if (this.servers.length === 0) throw missing;
    return port;
  }

  /** Listens on one address, or on the `path` of a Unix socket. */
  listenOn(options: ListenOptions): Promise<number> {
    const { tls, allowHalfOpen = false, isOpen = () => true } = this.options;
    const server = createServer({ noDelay: true, allowHalfOpen }, (socket) => {
      if (!isOpen()) socket.resetAndDestroy();
      else if (tls === undefined) this.letIn(socket);
      else this.meet(socket, tls);
    });
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(options, () => {
        server.off('error', reject);
        server.on('error', (error) => this.onFailure(error));
        this.servers.push(server);
        resolve((server.address() as AddressInfo).port);
      });
    });
  }

  /** What goes wrong with the port later. */
  onError(told: (error: Error) => void): void {
    this.onFailure = told;
  }

  /** So many have come, and are about to begin TLS. */
  get arriving(): number {
    return this.waiting.size;
  }

  /** Takes nobody new; who has come by now is still let in. */
  stopListening(): void {
    for (const server of this.servers) server.close();
  }

  /** Takes nobody any more; resolves when all who came in have gone. */
  close(): Promise<void> {
    for (const socket of this.waiting.values()) socket.destroy();
    const closed = this.servers.map((server) => new Promise((resolve) => server.close(resolve)));
    return Promise.all(closed).then(() => {});
  }

  /** Who was renewed meets newcomers as what it is now; handshakes under way end as they began. */
  private secure(socket: Socket, socketListener: ListenerTls): void {
    const identity = socketListener.identity();
    if (this.tls === undefined || identity !== this.identity) {
      this.tls = this.serverFor(identity, socketListener.asksForCertificate());
      this.identity = identity;
    }
    // Who leaves during the handshake has gone; from then on half a connection may be of use.
    socket.allowHalfOpen = false;
    this.tls.emit('connection', socket);
  }

  private serverFor({ cert, key, ca }: Identity, asks: boolean): TlsServer {
    const tls = createTls({
      ...{ cert, key, ca, handshakeTimeout: HANDSHAKE_MS },
      ...{ requestCert: asks, rejectUnauthorized: asks },
    });
    tls.on('secureConnection', (socket) => {
      this.waiting.delete(nameOf(socket));
      socket.allowHalfOpen = this.options.allowHalfOpen === true;
      this.letIn(socket);
    });
    tls.on('tlsClientError', (error, socket) => {
      // Of a certificate that is not believed the error says nothing, and only the connection beneath still knows where it came from.
      const { authorizationError, _parent } = socket as TLSSocket & { _parent?: Socket };
      const { code, reason = error.message } = error as NodeJS.ErrnoException & { reason?: string };
      const why = code === 'ECONNRESET' ? 'it left: does it believe the certificate of this node?' : reason;
      this.turnAway(_parent ?? socket, String(authorizationError ?? why));
    });
    return tls;
  }

  private meet(socket: Socket, tls: ListenerTls): void {
    const name = nameOf(socket);
    if (this.waiting.size >= this.options.maxWaiting()) {
      const [oldest] = this.waiting.values();
      this.turnAway(oldest, 'it took longer than all others, and they are many');
    }
    this.waiting.set(name, socket);
    socket.on('error', () => {});
    socket.once('close', () => {
      if (this.waiting.get(name) === socket) this.waiting.delete(name);
    });
    this.tellApart(socket, tls);
  }

  private turnAway(socket: Socket, reason: string): void {
    this.options.refused(socket.remoteAddress ?? 'unknown', reason);
    socket.destroy();
  }

  /** By the first byte. Who leaves without one, as those do who only try whether the port is open, is no news. */
  private tellApart(socket: Socket, tls: ListenerTls): void {
    const { optional } = tls;
    let heard = false;
    const gone = (): void => void socket.destroy();
    const plain = (): void => {
      socket.off('data', hear);
      socket.off('end', gone);
      this.waiting.delete(nameOf(socket));
      this.letIn(socket);
    };
    // After a pause of this process what has come meanwhile is read before it counts as silence.
    const silence = (): void => {
      if (heard || socket.destroyed) return;
      if (optional) plain();
      else this.turnAway(socket, 'it says nothing');
    };
    const silent = setTimeout(() => setImmediate(silence), optional ? SILENT_MS : HANDSHAKE_MS);
    const hear = (first: Buffer): void => {
      heard = true;
      clearTimeout(silent);
      const isTls = first[0] === TLS_HELLO;
      if (!isTls && !optional) return this.turnAway(socket, 'it does not begin with TLS');
      socket.pause();
      socket.unshift(first);
      if (isTls) {
        socket.off('end', gone);
        this.secure(socket, tls);
      } else {
        plain();
        socket.resume();
      }
    };
    socket.once('data', hear);
    socket.once('end', gone);
    socket.once('close', () => clearTimeout(silent));
  }
}

/**
 * Calls another node, by TLS unless that is optional. The other side has to show a certificate of the same authority; its host name is not
 * compared, as nodes are known by addresses and prove who they are by the cluster secret, for this very session (`bindingOf`).
 */
export function dial(to: Address, tls: ListenerTls | undefined): Socket {
  return dialWith(to, tls === undefined || tls.optional ? undefined : tls.identity().context);
}

/** Without a context it dials plain TCP. */
export function dialWith(to: Address, secureContext: SecureContext | undefined): Socket {
  if (secureContext === undefined) return dialTcp(to);
  return dialTls({ ...to, secureContext, checkServerIdentity: () => undefined });
}

/** What both ends of a TLS session have in common and nobody else (RFC 5705); empty without TLS, and once the connection has ended. */
export function bindingOf(socket: Socket): Buffer {
  if (!(socket instanceof TLSSocket) || socket.destroyed) return NOTHING;
  return socket.exportKeyingMaterial(BINDING_BYTES, 'EXPORTER-ringkv-bus', NOTHING);
}

function nameOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
