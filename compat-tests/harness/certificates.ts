import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Certificate, createCA, createCert } from 'mkcert';

/** Where an authority's certificate is, and one it has signed for this machine, with its key. */
export interface CertificateFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/**
 * Makes an authority and lets it sign a certificate, both good for some days; the files go into the folder.
 */
export async function certificates(
  folder: string,
  name: string,
  days = 2,
  hosts = ['127.0.0.1', 'localhost'],
): Promise<CertificateFiles> {
  const place = { countryCode: 'NL', state: 'Nowhere', locality: 'Nowhere' };
  const ca: Certificate = await createCA({ organization: name, ...place, validity: days });
  const own = await createCert({ domains: hosts, validity: days, ca });
  const put = (kind: string, text: string): string => {
    const path = join(folder, `${name}-${kind}.pem`);
    writeFileSync(path, text);
    return path;
  };
  return { ca: put('ca', ca.cert), cert: put('cert', own.cert), key: put('key', own.key) };
}

/**
 * Makes an authority, a certificate only for servers, and one only for clients that expires first. Returns
 * the settings that name their files.
 */
export function separateCertificates(folder: string): Record<string, string> {
  const make = (name: string, more: string): void => {
    const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
    const words = `req -x509 ${key} -out ${name}.crt -subj /CN=${name} ${more}`;
    execFileSync('openssl', words.split(' '), { cwd: folder, stdio: 'pipe' });
  };
  const signed = '-CA authority.crt -CAkey authority.key -addext extendedKeyUsage';
  make('authority', '-days 90');
  make('server', `-days 60 ${signed}=serverAuth`);
  make('client', `-days 30 ${signed}=clientAuth`);
  return {
    'tls-ca-cert-file': join(folder, 'authority.crt'),
    'tls-cert-file': join(folder, 'server.crt'),
    'tls-key-file': join(folder, 'server.key'),
    'tls-client-cert-file': join(folder, 'client.crt'),
    'tls-client-key-file': join(folder, 'client.key'),
  };
}
