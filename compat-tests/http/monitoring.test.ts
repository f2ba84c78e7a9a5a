// @module-tag long
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { RingCluster, temporaryFolder } from '../harness/servers.js';

const PROGRAMS = ['prometheus', 'promtool'];
const isHere = PROGRAMS.every((program) => spawnSync(program, ['--version']).status === 0);
/** The shipped rules wait for minutes. */
const WAIT = '2s';
const LOOKS = 8;

interface Answer {
  readonly status: string;
  readonly data: {
    readonly result: readonly { readonly value: readonly [number, string] }[];
    readonly alerts: readonly { readonly state: string; readonly labels: Record<string, string> }[];
  };
}

function shipped(name: string): string {
  return readFileSync(new URL(`../../examples/monitoring/${name}`, import.meta.url), 'utf8');
}

describe.skipIf(!isHere)('examples/monitoring (skipped where there is no Prometheus)', () => {
  const folder = temporaryFolder();
  let cluster: RingCluster;
  let targets: string[];
  let prometheus: TestProcess;
  let url: string;
  beforeAll(async () => {
    cluster = await RingCluster.start(3, { 'http-port': '0' });
    targets = await Promise.all(cluster.nodes.map(async (node) => new URL(await node.httpUrl()).host));
    const [port] = await freePorts(1);
    url = `http://127.0.0.1:${port}/api/v1`;
    const config = shipped('prometheus.yml')
      .replace(/(_interval): \w+/g, '$1: 500ms')
      .replace(/targets: .*/, `targets: ${JSON.stringify(targets)}`);
    writeFileSync(join(folder.path, 'prometheus.yml'), config);
    writeFileSync(
      join(folder.path, 'alerts.yml'),
      shipped('alerts.yml').replace(/for: \w+/g, `for: ${WAIT}`),
    );
    execFileSync('promtool', ['check', 'config', join(folder.path, 'prometheus.yml')]);
    prometheus = new TestProcess('prometheus', [
      `--config.file=${join(folder.path, 'prometheus.yml')}`,
      `--storage.tsdb.path=${join(folder.path, 'data')}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]);
    await prometheus.says(/Server is ready/);
  });
  afterAll(async () => {
    await prometheus?.stop();
    await cluster?.stop();
    folder.remove();
  });

  const ask = async (path: string): Promise<Answer> => (await fetch(`${url}/${path}`)).json() as never;
  const query = async (expression: string): Promise<number[]> => {
    const { status, data } = await ask(`query?query=${encodeURIComponent(expression)}`);
    expect(`${expression}: ${status}`).toBe(`${expression}: success`);
    return data.result.map(({ value }) => Number(value[1]));
  };
  const alerts = async (): Promise<string[]> => {
    const { data } = await ask('alerts');
    const firing = data.alerts.filter(({ state }) => state === 'firing');
    return firing
      .map(({ labels }) => [labels['alertname'], labels['instance']].filter(Boolean).join(' '))
      .sort();
  };

  it('has names, units and words as Prometheus wants them', async () => {
    const metrics = await (await fetch(`http://${targets[0]}/metrics`)).text();
    expect(execFileSync('promtool', ['check', 'metrics'], { input: metrics }).toString()).toBe('');
  });

  it('warns of a backup that has failed, or is too old though its node has restarted', () => {
    const firing = (name: string, at: string, count: number): object => ({
      expr: `count(ALERTS{alertname="RingKVBackup${name}"}) or vector(0)`,
      eval_time: at,
      exp_samples: [{ labels: '{}', value: count }],
    });
    const test = (series: string, values: string, ...checks: object[]): object => ({
      interval: '30m',
      input_series: [{ series: `ringkv_backup_${series}`, values }],
      promql_expr_test: checks,
    });
    const last = 'last_success_timestamp_seconds';
    const tests = [
      test(last, '0x60', firing('TooOld', '28h', 0)),
      test(last, '60x4 0x56', firing('TooOld', '25h', 0), firing('TooOld', '28h', 1)),
      test(
        'failures_total',
        '0x4 1x6',
        firing('Fails', '2h', 0),
        firing('Fails', '150m', 1),
        firing('Fails', '5h', 0),
      ),
    ];
    const path = join(folder.path, 'rule-tests.json');
    writeFileSync(path, JSON.stringify({ rule_files: ['alerts.yml'], evaluation_interval: '30m', tests }));
    expect(execFileSync('promtool', ['test', 'rules', path]).toString()).toContain('SUCCESS');
  });

  it('reports zero hints and zero lag for each member that has missed nothing', async () => {
    const metrics = await (await fetch(`http://${targets[0]}/metrics`)).text();
    for (const { port } of cluster.nodes.slice(1))
      for (const name of ['hints', 'lag_seconds'])
        expect(metrics).toContain(`\nringkv_member_${name}{member="127.0.0.1:${port}"} 0\n`);
  });

  it('is silent while all is well, and names the node that was killed', async () => {
    const looked = `min(count_over_time(up{job="ringkv"}[1m])) >= ${LOOKS} and sum(up{job="ringkv"}) == 3`;
    await expect.poll(() => query(looked), { timeout: 20_000 }).toHaveLength(1);
    expect((await ask('alerts')).data.alerts).toEqual([]);

    cluster.nodes[2].process.signal('SIGKILL');
    await expect
      .poll(alerts, { timeout: 20_000 })
      .toEqual(['RingKVMemberDown', `RingKVNodeUnreachable ${targets[2]}`]);
  });

  it('draws something in each panel of the dashboard', async () => {
    const client = await cluster.nodes[0].connect();
    const { panels } = JSON.parse(shipped('dashboard.json')) as {
      panels: { targets?: { expr: string }[] }[];
    };
    const expressions = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
    expect(expressions.length).toBeGreaterThan(15);
    await client.command('KV.REPAIR', 'ALL');
    await client.command('SET', 'missed by the dead one', '1');
    await client.command('INCR', 'missed by the dead one', 'too many words');
    for (const expression of expressions)
      await expect
        .poll(() => query(expression.replaceAll('$__rate_interval', '10s')), { timeout: 10_000 })
        .not.toHaveLength(0);
  });
});
