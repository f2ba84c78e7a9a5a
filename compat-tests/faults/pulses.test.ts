import { expect, it, onTestFinished } from 'vitest';
import { certificates } from '../harness/certificates.js';
import { leaderOf } from '../harness/cluster-sight.js';
import { RingCluster, temporaryFolder } from '../harness/servers.js';

/** Lua that keeps the main thread while `body` runs: it cannot pause in the handler of a sandbox error. */
const unpaused = (body: string): string => `xpcall(function() return unknown end, function() ${body} end)`;
/** Spins for so many seconds of processor time, and then counts. */
const SPIN = `local stop = os.clock() + ARGV[1] ${unpaused('while os.clock() < stop do end')}
  return redis.call('incr', KEYS[1])`;

async function start(settings: Record<string, string>) {
  const cluster = await RingCluster.start(3, settings);
  onTestFinished(() => cluster.stop());
  await cluster.nodes[0].command('SET', 'n', '0');
  const leader = await leaderOf(cluster.nodes);
  return { leader, followers: cluster.nodes.filter((node) => node !== leader) };
}

it('peers wait for a leader in a long task, also over TLS', async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const { ca, cert, key } = await certificates(folder.path, 'ours');
  const { followers } = await start({
    'tls-cluster': 'yes',
    'tls-ca-cert-file': ca,
    'tls-cert-file': cert,
    'tls-key-file': key,
  });
  let reply: string | undefined;
  void followers[0].command('EVAL', SPIN, '1', 'n', '3').then((text) => {
    reply = text;
  });
  for (let i = 1; reply === undefined; i++)
    expect(await followers[1].command('INCR', 'other')).toBe(`:${i}\r\n`);
  expect(reply).toBe(':1\r\n');
  for (const { process } of followers) expect(process.output).not.toContain('member is suspect');
});

it('a leader whose main thread hangs is replaced after hang-timeout', async () => {
  const { leader, followers } = await start({ 'hang-timeout': '1000' });
  leader.command('EVAL_RO', unpaused('while true do end'), '0').catch(() => {});
  try {
    for (let i = 1; !followers[0].process.output.includes('member is suspect'); i++)
      expect(await followers[0].command('INCR', 'n')).toBe(`:${i}\r\n`);
  } finally {
    await leader.process.stop('SIGKILL');
  }
});
