import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { Settings } from '../server/settings/config/settings.js';

const HELM = process.env['HELM'] ?? 'helm';
const CHART = 'examples/deploy/chart';
const helm = (args: string[], input = '') => execFileSync(HELM, args, { encoding: 'utf8', input });
const lines = (text: string) => text.split('\n').filter(Boolean);

describe.skipIf(spawnSync(HELM, ['version']).status !== 0)('the Helm chart', () => {
  it('renders kubernetes.yaml', () => {
    helm(['lint', '--strict', CHART]);
    expect(lines(readFileSync('examples/deploy/kubernetes.yaml', 'utf8'))).toEqual(
      lines(helm(['template', 'rk', CHART])),
    );
  });

  it('gives nodes settings that they take', () => {
    const values = `{ nodes: 5, qualifiedNames: true, tls: { secret: certs }, sentinel: { name: "a, b" },
      storage: { className: fast }, settings: { sloppy: no, maxclients: 1000000, cache-size: 64mb } }`;
    const text = helm(['template', 'kv', CHART, '--namespace', 'shop', '--values', '-'], values);
    const given = [...text.matchAll(/name: (RINGKV_\w+), value: ['"]?(.*?)['"]? }/g)].map((one) =>
      one.slice(1),
    );
    const env = { ...Object.fromEntries(given), RINGKV_CLUSTER_SECRET: 'secret' };
    expect(Settings.load({ flags: {}, env }).values).toMatchObject({
      ...{ sloppy: false, maxclients: 1_000_000, cacheSize: 64 << 20, tls: 'yes', tlsAuthClients: false },
      ...{ sentinelPort: 26379, sentinelName: 'a, b', announceHost: '$(POD).kv.shop.svc' },
      seeds: [0, 1, 2].map((pod) => `kv-${pod}.kv.shop.svc:16379`),
    });
    for (const part of ['replicas: 5', 'secretName: certs', 'storageClassName: fast'])
      expect(text).toContain(part);
  });
});
