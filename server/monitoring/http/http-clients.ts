import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { denialOf, refuseByRights } from '../../commands/index.js';
import type { ClientState } from '../../connections/client/index.js';
import type { ServerContext } from '../../execution/call/index.js';
import { OPEN_DEFAULT, User } from '../../settings/acl/index.js';
import { ErrorReply, refuse, sound } from './answer.js';
import { InnerClient } from './inner-client.js';

export interface HttpHost {
  readonly server: ServerContext;
  /** Gives a connection a session, as the port for clients does. */
  letIn(socket: Duplex): ClientState | undefined;
  /** Why the node serves nothing, or null. */
  missing(): string | null;
}

/** A command as rights see it. Values need not be in it. */
export type Deed = readonly (string | Buffer)[];

/**
 * A connection's commands run as a client's of their own, one for each level that its requests ask for. A
 * request needs the right to the command that it stands for (`need`). The commands that carry it out, such as
 * MULTI, need none.
 */
export class Visitor {
  private static readonly all = new WeakMap<Socket, Visitor>();
  private readonly clients = new Map<string, InnerClient>();
  private credentials: string | undefined;
  /** As it was at the login. After any change of it the credentials are checked again. */
  private user: User | undefined;
  private lastTurn: Promise<unknown> = Promise.resolve();

  private constructor(
    private readonly host: HttpHost,
    private readonly socket: Socket,
  ) {
    socket.once('close', () => this.inTurn(async () => this.closeClients()));
  }

  static of(host: HttpHost, socket: Socket): Visitor {
    if (!Visitor.all.has(socket)) Visitor.all.set(socket, new Visitor(host, socket));
    return Visitor.all.get(socket)!;
  }

  /** Requests of one connection share its clients, whose transactions must not mix. */
  inTurn(serve: () => Promise<void>): Promise<void> {
    const turn = this.lastTurn.then(serve);
    this.lastTurn = turn.catch(() => {});
    return turn;
  }

  /** Rejects where the credentials are wrong, or missing. */
  async admit({ headers }: IncomingMessage): Promise<void> {
    const { user } = this;
    if (
      headers.authorization !== this.credentials ||
      user !== this.host.server.users.all.get(user?.name ?? '')
    )
      this.closeClients();
    this.credentials = headers.authorization;
    await this.clientAt();
  }

  /** After `admit`. Throws unless the user may run these commands, and notes the refusal in ACL LOG. */
  need(...deeds: readonly Deed[]): void {
    const { server } = this.host;
    const state = this.clients.get('default')?.state;
    const user = server.users.all.get(this.user?.name ?? '');
    if (state === undefined || user === undefined)
      refuse(401, 'unauthorized', 'the ACL user of this request has been deleted');
    for (const argv of user.rights.isAll ? [] : deeds.map(wordsOf)) {
      state.user = user;
      const refusal = refuseByRights(server, state, server.table.find(argv)!, argv);
      unbind(state);
      if (refusal !== null) throw new ErrorReply(refusal);
    }
  }

  /**
   * After `admit`. The port for clients demands a certificate, and this client has shown neither one nor a
   * password.
   */
  get lacksCertificate(): boolean {
    const { tls, tlsAuthClients } = this.host.server.settings.values;
    if (tls !== 'yes' || !tlsAuthClients || this.user?.login.takesAnyPassword === false) return false;
    const { socket } = this;
    // A resumed session of TLS 1.3 counts as authorized even without a certificate.
    return !(
      socket instanceof TLSSocket &&
      socket.authorized &&
      socket.getPeerX509Certificate() !== undefined
    );
  }

  may(deed: Deed): boolean {
    const { table } = this.host.server;
    const argv = wordsOf(deed);
    return this.user !== undefined && denialOf(this.user, table.find(argv)!, argv, table) === null;
  }

  async clientAt(level = 'default'): Promise<InnerClient> {
    const known = this.clients.get(level);
    if (known !== undefined && !known.isClosed) return known;
    const { remoteAddress, remotePort } = this.socket;
    const client = new InnerClient((socket) => this.host.letIn(socket), remoteAddress, remotePort);
    try {
      if (this.credentials !== undefined) sound(await client.command('AUTH', ...authOf(this.credentials)));
      const { state } = client;
      if (state !== undefined) unbind(state);
      // Refused to strangers, whatever the page. A starting node may change the user while this waits.
      const named = await client.command('CLIENT', 'SETINFO', 'LIB-NAME', 'http');
      if (!(named instanceof Error && named.message.startsWith('NOPERM'))) sound(named);
      unbind(state!);
      if (level === 'default') this.user = this.host.server.users.all.get(state!.user.name);
      if (level !== 'default') sound(await client.command('KV.CONSISTENCY', 'READ', level, 'WRITE', level));
    } catch (error) {
      client.close();
      throw error;
    }
    this.clients.set(level, client);
    return client;
  }

  private closeClients(): void {
    for (const client of this.clients.values()) client.close();
    this.clients.clear();
  }
}

function wordsOf(deed: Deed): string[] {
  return deed.map((word) => (typeof word === 'string' ? word : word.latin1Slice()));
}

/** Gives a client all rights under its user's name, until that user is changed. */
function unbind(state: ClientState): void {
  const { name, login, rights } = state.user;
  if (!rights.isAll) state.user = new User(name, login, OPEN_DEFAULT.rights);
}

/** What AUTH is to be told. Node.js gives the bytes of a header as latin1. */
function authOf(credentials: string): Buffer[] {
  const [scheme, rest = ''] = credentials.split(/ +(.*)/s);
  if (/^bearer$/i.test(scheme)) return [Buffer.from(rest, 'latin1')];
  if (!/^basic$/i.test(scheme))
    refuse(401, 'unauthorized', 'the Authorization header has to use the Basic or Bearer scheme');
  const both = Buffer.from(rest, 'base64');
  const colon = both.indexOf(':');
  if (colon < 0) return [Buffer.alloc(0)];
  const password = both.subarray(colon + 1);
  return colon === 0 ? [password] : [both.subarray(0, colon), password];
}
