import type { Log } from '../../../cluster/environment.js';
import type { ListenerTls, TlsFiles } from '../../../cluster/transport/index.js';
import { SettingError, type Settings } from '../../settings/config/index.js';
import { identityOf, type Loaded, readFiles } from './identity.js';

/** How often `look` is to be called, ms. */
export const LOOK_EVERY_MS = 5000;
const DAY_MS = 86_400_000;
/** From so many days before the end on it is told every day. */
const WARN_DAYS = 14;

/**
 * What the node shows by TLS and whom it believes, on all ports. The files are read at the start, again when
 * CONFIG SET names them, as in Redis, and when they were renewed in their places. Who connects from then on
 * meets the new ones; connections that stand are left alone.
 */
class Certificates {
  /** How the ports speak; undefined: without TLS. */
  readonly clients: ListenerTls | undefined;
  readonly tlsPort: ListenerTls | undefined;
  readonly sentinel: ListenerTls | undefined;
  readonly nodes: ListenerTls | undefined;
  /** The HTTP port does not ask for each connection: it is told. */
  renewed: (identity: TlsFiles) => void = () => {};
  private current!: Loaded;
  /** The files as the last look found them. */
  private seen = '';
  /** The files as they were when they were last taken or refused. */
  private judged = '';
  private warnedAt = WARN_DAYS;

  /** Throws SettingError: a setting or a file is missing, or they do not fit each other. */
  constructor(
    private readonly settings: Settings,
    private readonly log: Log,
    private readonly now: () => number,
  ) {
    const { values } = settings;
    this.take(this.read());
    const port = (use: string, asksForCertificate: () => boolean): ListenerTls | undefined =>
      use === 'no'
        ? undefined
        : { identity: () => this.current.identity, optional: use === 'optional', asksForCertificate };
    this.clients = port(values.tls, () => values.tlsAuthClients);
    this.tlsPort = port(values.tlsPort === 0 ? 'no' : 'yes', () => values.tlsAuthClients);
    this.sentinel = this.clients ?? (this.tlsPort && { ...this.tlsPort, optional: true });
    this.nodes = port(values.tlsCluster, () => true);
    settings.onSet(
      ['tls-cert-file', 'tls-key-file', 'tls-ca-cert-file', 'tls-ca-cert-dir', 'tls-auth-clients'],
      () => {
        try {
          this.take(this.read());
        } catch (error) {
          throw new SettingError(`Unable to update TLS configuration: ${(error as Error).message}`);
        }
      },
    );
  }

  /**
   * Takes files that were renewed. Not before two looks have found the same: certificate, key and authorities
   * are seldom written in one step, and half of a chain may pass for a whole one. An old certificate put back
   * by mistake does not take the place of one that is good.
   */
  reloadIfChanged(): void {
    const found = this.glance();
    const isSettled = found === this.seen;
    this.seen = found;
    if (isSettled && found !== this.judged) {
      this.judged = found;
      try {
        const renewed = this.read();
        if (endOf(renewed) <= this.now() && endOf(this.current) > this.now())
          throw new SettingError(`they expired on ${dateOf(endOf(renewed))}`);
        this.take(renewed);
      } catch (error) {
        this.log.warn(
          {},
          `the changed TLS files cannot be used, so the previous ones stay in use: ${(error as Error).message}`,
        );
      }
    }
    this.warnOfEnd();
  }

  get identity(): TlsFiles {
    return this.current.identity;
  }

  /** For INFO, by the names Valkey has for them. */
  figures(): Record<string, number> {
    const { certificate, authority } = this.current.expiry;
    const left = (end: number): number => Math.floor((end - this.now()) / 1000);
    return {
      tls_server_cert_expires_in_seconds: left(certificate),
      ...(Number.isFinite(authority) && { tls_ca_cert_expires_in_seconds: left(authority) }),
    };
  }

  private read(): Loaded {
    const { values } = this.settings;
    const files = readFiles(values);
    const asksClients = (values.tls !== 'no' || values.tlsPort !== 0) && values.tlsAuthClients;
    const needsCa = values.tlsCluster !== 'no' ? 'tls-cluster' : asksClients && 'tls-auth-clients';
    if (needsCa && files.ca === undefined)
      throw new SettingError(
        values.tlsCaCertDir !== ''
          ? `tls-ca-cert-dir has no certificate that is named by its hash: run openssl rehash ${values.tlsCaCertDir}`
          : `tls-ca-cert-file is not set, but ${needsCa} needs a certificate authority to verify certificates: set it to the PEM file of your CA`,
      );
    const found = identityOf(files);
    if (values.tlsCluster !== 'no' && !found.isForBothEnds)
      throw new SettingError(
        'the certificate in tls-cert-file must allow both server and client authentication (extended key usage), because with tls-cluster a node acts as both',
      );
    return found;
  }

  private take(found: Loaded): void {
    this.current = found;
    this.judged = textOf(found.identity);
    this.warnedAt = WARN_DAYS;
    this.renewed(found.identity);
    this.log.info(
      { expires: dateOf(found.expiry.certificate) },
      'loaded the TLS certificate for new connections',
    );
    this.warnOfEnd();
  }

  private glance(): string {
    try {
      return textOf(readFiles(this.settings.values));
    } catch (error) {
      return (error as Error).message;
    }
  }

  private warnOfEnd(): void {
    const end = endOf(this.current);
    const days = Math.floor((end - this.now()) / DAY_MS);
    if (days >= this.warnedAt) return;
    this.warnedAt = days;
    const signer = end === this.current.expiry.certificate ? '' : 'the CA that signed ';
    const when =
      days < 0
        ? 'has expired: new TLS connections that verify it fail until it is renewed'
        : 'expires soon: renew it';
    this.log.warn({ expires: dateOf(end) }, `${signer}the certificate in tls-cert-file ${when}`);
  }
}

/** undefined: no port speaks TLS. Throws SettingError as the constructor does. */
export function openCertificates(settings: Settings, log: Log, now: () => number): Certificates | undefined {
  const { tls, tlsPort, tlsCluster, httpPort, httpTls } = settings.values;
  const isUsed = tls !== 'no' || tlsPort !== 0 || tlsCluster !== 'no' || (httpPort >= 0 && httpTls);
  return isUsed ? new Certificates(settings, log, now) : undefined;
}

function endOf({ expiry }: Loaded): number {
  return Math.min(expiry.certificate, expiry.authority);
}

function dateOf(ms: number): string {
  return new Date(ms).toISOString();
}

function textOf({ cert, key, ca }: TlsFiles): string {
  return [cert, key, ca].map((file) => file?.toString('latin1')).join();
}
