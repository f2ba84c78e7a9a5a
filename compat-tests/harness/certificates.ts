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
