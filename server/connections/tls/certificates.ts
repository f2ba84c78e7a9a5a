import type { Log } from '../../../cluster/environment.js';
import type { ListenerTls, TlsFiles } from '../../../cluster/transport/index.js';
import { SettingError, type Settings } from '../../settings/config/index.js';
import { identityOf, type Loaded, readFiles } from './identity.js';

/** The interval at which `reloadIfChanged` should be called, in ms. */
export const LOOK_EVERY_MS = 5000;
const DAY_MS = 86_400_000;
/** A warning is logged daily once a certificate expires in less than this many days. */
const WARN_DAYS = 14;

/**
 * The node's TLS certificate, key and trusted CAs, for all ports. The files are read at start-up, when CONFIG
 * SET names them (as in Redis), and when they change on disk. New connections use the new files, and existing
 * connections are not affected.
 */
class Certificates {
  /** The TLS options of each listener. They are undefined for a listener without TLS. */
  readonly clients: ListenerTls | undefined;
  readonly tlsPort: ListenerTls | undefined;
  readonly sentinel: ListenerTls | undefined;
  readonly nodes: ListenerTls | undefined;
  /**
   * Called whenever new files are put to use. The HTTP port needs this, because it does not look up the
   * certificate for each connection.
   */
  renewed: (identity: TlsFiles) => void = () => {};
  private current!: Loaded;
  /** The contents of the files at the last check, or the error from reading them. */
  private seen = '';
  /**
   * The contents of the files when they were last accepted or rejected, so that the same contents are not
   * tried again.
   */
  private judged = '';
  private warnedAt = WARN_DAYS;

  /** Throws SettingError if a setting or a file is missing, or the files do not match each other. */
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
   * Reloads changed files once two checks in a row have found the same contents. The certificate, key and CAs
   * are rarely written at once, and half a chain can look valid. Expired certificates do not replace valid
   * ones, in case old files were restored by mistake.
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

  /** Returns the INFO fields for the seconds until the certificates expire, under Valkey's names. */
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

/**
 * Loads the TLS files, or returns undefined if no port uses TLS. Throws SettingError if the files are missing
 * or unusable.
 */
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
