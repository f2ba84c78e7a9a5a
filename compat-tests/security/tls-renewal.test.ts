// @module-tag redis
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { certificates } from '../harness/certificates.js';
import { freePorts } from '../harness/ports.js';
import { RedisServer, RingCluster, temporaryFolder } from '../harness/servers.js';

it('CONFIG SET takes and refuses the same files as Redis', async () => {
  const folder = temporaryFolder();
  const [one, other] = await Promise.all(['one', 'other'].map((name) => certificates(folder.path, name)));
  const files = { 'tls-ca-cert-file': one.ca, 'tls-cert-file': one.cert, 'tls-key-file': one.key };
  const flags = Object.entries(files).flatMap(([name, path]) => [`--${name}`, path]);
  const redis = await RedisServer.start('--tls-port', String((await freePorts(1))[0]), ...flags);
  const ring = await RingCluster.start(1, { tls: 'optional', ...files });
  try {
    const both = await Promise.all([redis.connect(), ring.nodes[0].connect()]);
    for (const pairs of [
      ['tls-cert-file', join(folder.path, 'missing')],
      ['tls-cert-file', other.cert],
      ['tls-key-file', other.key],
      ['timeout', '7', 'tls-key-file', other.key, 'tls-cert-file', one.cert],
      ['tls-key-file', other.key, 'tls-cert-file', other.cert],
      ['tls-cert-file', other.cert],
      ['tls-cert-file', ''],
      ['tls-ca-cert-file', join(folder.path, 'missing')],
      ['tls-ca-cert-file', ''],
      ['tls-ca-cert-file', other.ca],
    ]) {
      const [right, own] = await Promise.all(both.map((to) => to.command('CONFIG', 'SET', ...pairs)));
      // Redis leaves the reason to its log.
      expect(own.replace(/: .*\r/, '. Check server logs.\r')).toBe(right);
    }
    const [right, own] = await Promise.all(both.map((to) => to.command('CONFIG', 'GET', 'timeout')));
    expect(own).toBe(right);
    expect(await both[1].command('INFO', 'TLS')).toMatch(/tls_server_cert_expires_in_seconds:\d+\r\n/);
  } finally {
    await Promise.all([redis.stop(), ring.stop()]);
    folder.remove();
  }
});
