import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Settings } from '../server/settings/config/settings.js';
import { temporaryFolder } from './harness/servers.js';

const HELM = process.env['HELM'] ?? 'helm';
const CHART = 'examples/deploy/chart';
const helm = (args: string[], input = '') => execFileSync(HELM, args, { encoding: 'utf8', input });
const lines = (text: string) => text.split('\n').filter(Boolean);
const servicesIn = (text: string) => text.match(/(?<=kind: Service\nmetadata: \{ name: )\S+/g);
const labelsIn = (text: string) => [...new Set(text.match(/(?<=\{ app: )\S+/g))];

/** The port for cluster clients is in both Services, the settings and the container's ports, or nowhere. */
function expectClusterClientPort(text: string, port: string | undefined): void {
  const places = /(?<=cluster-client, port: |CLUSTER_CLIENT_PORT, value: "|8080 }, { containerPort: )\d+/g;
  expect(text.match(places)).toEqual(port ? [port, port, port, port] : null);
}

/** Renders a release against an API server that holds its StatefulSet, with the label of chart 1.0.0. */
function upgraded(release: string, ...flags: string[]): Promise<string> {
  return upgradedFrom({}, release, ...flags);
}

/** The same, with so many installed pods, which have these environment variables. */
async function upgradedFrom(
  { pods = 3, variables = {}, annotations }: { pods?: number; variables?: object; annotations?: object },
  release: string,
  ...flags: string[]
): Promise<string> {
  const containers = [{ env: Object.entries(variables).map(([name, value]) => ({ name, value })) }];
  const answers: Record<string, object> = {
    '/version': { major: '1', minor: '33', gitVersion: 'v1.33.0' },
    '/api': { versions: ['v1'] },
    '/apis': {
      groups: ['apps', 'policy'].map((name) => ({
        name,
        versions: [{ groupVersion: `${name}/v1`, version: 'v1' }],
      })),
    },
    [`/apis/apps/v1/namespaces/shop/statefulsets/${release}`]: {
      ...{ apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: release, annotations } },
      spec: {
        replicas: pods,
        selector: { matchLabels: { app: 'ringkv' } },
        template: { spec: { containers } },
      },
    },
  };
  for (const [path, kind] of [
    ['/api/v1', 'Service'],
    ['/apis/apps/v1', 'StatefulSet'],
    ['/apis/policy/v1', 'PodDisruptionBudget'],
  ])
    answers[path] = { resources: [{ name: `${kind.toLowerCase()}s`, kind, namespaced: true }] };
  const server = createServer(({ url }, response) => {
    const answer = answers[url!.split('?')[0]];
    response
      .writeHead(answer ? 200 : 404, { 'content-type': 'application/json' })
      .end(JSON.stringify(answer));
  }).listen(0, '127.0.0.1');
  const home = temporaryFolder();
  onTestFinished(() => void server.close(home.remove));
  await once(server, 'listening');
  const api = `--kube-apiserver http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const args = `template ${release} ${CHART} -n shop --is-upgrade --dry-run=server --disable-openapi-validation ${api}`;
  const env = { PATH: process.env['PATH'], HOME: home.path };
  return (await promisify(execFile)(HELM, [...args.split(' '), ...flags], { env })).stdout;
}

describe.skipIf(spawnSync(HELM, ['version']).status !== 0)('the Helm chart', () => {
  it('renders kubernetes.yaml', () => {
    helm(['lint', '--strict', CHART]);
    expect(lines(readFileSync('examples/deploy/kubernetes.yaml', 'utf8'))).toEqual(
      lines(helm(['template', 'rk', CHART])),
    );
  });

  it('gives each release its own Services and label', () => {
    const texts = ['ringkv', 'jobs', 'cache'].map((release) => helm(['template', release, CHART]));
    expect(new Set(texts.flatMap(servicesIn)).size).toBe(6);
    expect(texts.flatMap(labelsIn)).toEqual(['ringkv-client', 'jobs-client', 'cache-client']);
  });

  it('sets single-master in an installed release only if asked to', async () => {
    expect(await upgraded('jobs')).not.toContain('SINGLE_MASTER');
    expect(await upgraded('jobs', '--set', 'sentinel.singleMaster=true')).toContain('SINGLE_MASTER');
  });

  it.each([
    ['nodes=4,image=ringkv:0.26.0', 'consensus'],
    ['nodes=6,image=registry:5000/ringkv:v1.0.2-arm', 'consensus'],
    ['nodes=3,image=ringkv:0.26.0', undefined],
    ['nodes=5,image=ringkv:0.26.0,settings.replicas=5', undefined],
    ['nodes=4,image=ringkv:0.26.0,settings.sharding=yes', 'yes'],
    ['nodes=5,image=ringkv:0.26.0,replicas=5', undefined],
    ['nodes=4,image=ringkv:0.25.0', undefined],
    ['nodes=4,image=ringkv:latest', undefined],
  ])('founds a cluster of %s with sharding %s', (values, sharding) => {
    const text = helm(['template', 'rk', CHART, '--set', values]);
    expect(/RINGKV_SHARDING, value: "(\w+)"/.exec(text)?.[1]).toBe(sharding);
  });

  it('founds a cluster with its replicas, and never changes that setting afterwards', async () => {
    const five = 'RINGKV_REPLICAS, value: "5"';
    expect(helm(['template', 'rk', CHART, '--values', '-'], '{ nodes: 5, replicas: 5 }')).toContain(five);
    for (const value of ['5', 'auto'])
      expect(
        await upgradedFrom({ variables: { RINGKV_REPLICAS: '5' } }, 'rk', '--set', `replicas=${value}`),
      ).toContain(five);
    await expect(upgraded('rk', '--set', 'nodes=5,replicas=5')).rejects.toThrow('ringkv replicas 5');
    expect(await upgraded('rk', '--set', 'settings.replicas=5')).toContain(five);
  });

  it('deletes only pods that have left', async () => {
    const ofFive = (values: string): Promise<string> => upgradedFrom({ pods: 5 }, 'rk', '--set', values);
    await expect(ofFive('image=ringkv:0.32.0')).rejects.toThrow(/set nodes=5, or .*leave --host rk-3.rk/);
    await expect(ofFive('nodes=3,left={rk-3}')).rejects.toThrow('would delete the member rk-4');
    await expect(ofFive('nodes=5,left={rk-4}')).rejects.toThrow('take that pod out');
    expect(await ofFive('nodes=3,left={rk-3,rk-4}')).toContain('replicas: 3');
    expect(await ofFive('nodes=0')).toContain('replicas: 0');
  });

  it('starts a stopped cluster only with all its members', async () => {
    const stopped = await upgradedFrom({ pods: 5 }, 'rk', '--set', 'nodes=0');
    const [, name, value] = /annotations: \{ (\S+): "(\d+)"/.exec(stopped)!;
    const afterStop = (values: string): Promise<string> =>
      upgradedFrom({ pods: 0, annotations: { [name]: value } }, 'rk', '--set', values);
    await expect(afterStop('nodes=3')).rejects.toThrow('set nodes=5');
    expect(await afterStop('nodes=0')).toBe(stopped);
    expect(await afterStop('nodes=5')).toContain('replicas: 5');
    expect(await afterStop('nodes=3,left={rk-3,rk-4}')).toContain('replicas: 3');
  });

  it('remembers its members after kubectl scale', async () => {
    const [, name, value] = /annotations: \{ (\S+): "(\d+)"/.exec(await upgraded('rk', '--set', 'nodes=5'))!;
    const scaled = upgradedFrom({ pods: 1, annotations: { [name]: value } }, 'rk', '--set', 'nodes=3');
    await expect(scaled).rejects.toThrow('set nodes=5');
  });

  it.each(['nodes=', 'nodes=null', 'nodes=five', 'nodes=-1'])('takes %s for no stop', async (value) => {
    await expect(upgraded('rk', '--set', value)).rejects.toThrow('nodes must be a whole number');
  });

  it('takes the values of chart 1.2.0, as with --reuse-values', async () => {
    const missing = 'replicas=null,left=null,zones=null,tolerations=null,imagePullSecrets=null';
    expect(await upgraded('rk', '--set', missing)).toBe(await upgraded('rk'));
  });

  it('places restricted pods by zones and tolerations, and pulls with a secret', () => {
    const values = '{ zones: true, tolerations: [{ key: db }], imagePullSecrets: [{ name: registry }] }';
    const text = helm(['template', 'rk', CHART, '--values', '-'], values);
    for (const part of [
      'topologyKey: topology.kubernetes.io/zone',
      `RINGKV_RACK, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']"`,
      'tolerations: [{"key":"db"}]',
      'imagePullSecrets: [{"name":"registry"}]',
      'seccompProfile: { type: RuntimeDefault }',
      'allowPrivilegeEscalation: false, capabilities: { drop: [ALL] }',
    ])
      expect(text).toContain(part);
    // A pod without the label gets an empty variable.
    expect(Settings.load({ flags: {}, env: { RINGKV_RACK: '' } }).values.rack).toBe('');
  });

  it('keeps the sharding of an installed release that grows', async () => {
    expect(await upgraded('jobs', '--set', 'nodes=4,image=ringkv:0.26.0')).not.toContain('SHARDING');
  });

  it.each([
    ['nodes=4,image=ringkv:0.30.0', '7379'],
    ['nodes=3,image=ringkv:1.0.0,settings.sharding=consensus', '7379'],
    ['nodes=4,image=ringkv:0.30.0,settings.cluster-client-port=7000', '7000'],
    ['nodes=3,image=ringkv:latest,clusterClients=true', '7379'],
    ['nodes=3,image=ringkv:0.30.0', undefined],
    ['nodes=4,image=ringkv:0.30.0,settings.sharding=yes', undefined],
    ['nodes=4,image=ringkv:0.30.0,clusterClients=false', undefined],
    ['nodes=4,image=ringkv:0.30.0,settings.cluster-client-port=-1', undefined],
    ['nodes=4,image=ringkv:0.29.0', undefined],
    ['nodes=4,image=ringkv:latest,settings.sharding=consensus', undefined],
  ])('founds a cluster of %s with the port for cluster clients %s', (values, port) => {
    expectClusterClientPort(helm(['template', 'rk', CHART, '--set', values]), port);
  });

  it.each([
    [undefined, 'image=ringkv:0.30.0', undefined],
    [undefined, 'image=ringkv:0.30.0,clusterClients=true', '7379'],
    ['-1', 'image=ringkv:0.30.0', undefined],
    ['7000', 'image=ringkv:0.31.0', '7000'],
    ['7379', 'image=ringkv:latest', '7379'],
    // As with --reuse-values from a chart that lacks the value.
    ['7379', 'image=ringkv:0.30.0,clusterClients=null', '7379'],
    ['7379', 'image=ringkv:0.30.0,clusterClients=false', undefined],
    ['7379', 'image=ringkv:0.29.0', undefined],
  ])('upgrades the port for cluster clients %s with %s to %s', async (before, values, after) => {
    const variables = { RINGKV_SHARDING: 'consensus', ...(before && { RINGKV_CLUSTER_CLIENT_PORT: before }) };
    expectClusterClientPort(await upgradedFrom({ variables }, 'jobs', '--set', `nodes=4,${values}`), after);
  });

  it('keeps the selector and the Services of an installed release', async () => {
    for (const [text, services] of [
      [await upgraded('jobs'), ['ringkv', 'jobs']],
      [helm(['template', 'jobs', CHART, '--set', 'service=ringkv']), ['ringkv', 'jobs']],
      [await upgraded('jobs', '--set', 'service=queue'), ['queue', 'jobs']],
      [await upgraded('ringkv'), ['ringkv-client', 'ringkv']],
    ] as const)
      expect([labelsIn(text), servicesIn(text)]).toEqual([['ringkv'], services]);
  });

  it.each([
    ['http-tls: yes', 'port: 8080, scheme: HTTPS'],
    ['http-tls: "yes", http-port: 8443', 'port: 8443, scheme: HTTPS'],
    ['http-tls: "no"', 'port: 8080'],
  ])('probes a node with %s', (settings, probe) => {
    const text = helm(['template', 'rk', CHART, '--values', '-'], `settings: { ${settings} }`);
    for (const path of ['/ready', '/health']) expect(text).toContain(`{ path: ${path}, ${probe} }`);
    expect(text.match(/RINGKV_HTTP_PORT/g)).toHaveLength(1);
  });

  it('gives nodes settings that they take', () => {
    const values = `{ nodes: 5, qualifiedNames: true, tls: { secret: certs }, sentinel: { name: "a, b" },
      image: "ringkv:0.30.0", storage: { className: fast }, settings: { sloppy: no, maxclients: 1000000, cache-size: 64mb } }`;
    const text = helm(['template', 'kv', CHART, '--namespace', 'shop', '--values', '-'], values);
    const given = [...text.matchAll(/name: (RINGKV_\w+), value: ['"]?(.*?)['"]? }/g)].map((one) =>
      one.slice(1),
    );
    const env = { ...Object.fromEntries(given), RINGKV_CLUSTER_SECRET: 'secret' };
    expect(Settings.load({ flags: {}, env }).values).toMatchObject({
      ...{ sloppy: false, maxclients: 1_000_000, cacheSize: 64 << 20, tls: 'yes', tlsAuthClients: false },
      ...{ sentinelPort: 26379, sentinelName: 'a, b', announceHost: '$(POD).kv.shop.svc' },
      singleMaster: true,
      clusterClientPort: 7379,
      seeds: [0, 1, 2].map((pod) => `kv-${pod}.kv.shop.svc:16379`),
    });
    for (const part of ['replicas: 5', 'secretName: certs', 'storageClassName: fast'])
      expect(text).toContain(part);
  });
});
