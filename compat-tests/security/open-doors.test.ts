// @module-tag redis
// Config files, flags and logins that must not let in more, or tell more, than their author meant.
import { readFileSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { Settings } from '../../server/settings/config/index.js';
import { certificates } from '../harness/certificates.js';
import { freePorts } from '../harness/ports.js';
import { parseReply } from '../harness/replies.js';
import { RedisServer, RingCluster, RingNode, temporaryFolder } from '../harness/servers.js';
import { ran } from '../importing/ringkv.js';

const { VALKEY, NEWEST_REDIS } = process.env;
const folder = temporaryFolder();
afterAll(folder.remove);
let files = 0;

function fileWith(...lines: string[]) {
  const path = join(folder.path, `${files++}.conf`);
  writeFileSync(path, `${lines.join('\n')}\n`);
  return path;
}

async function startNode(settings: Record<string, string>) {
  const cluster = await RingCluster.start(1, settings);
  onTestFinished(() => cluster.stop());
  return cluster.nodes[0];
}

it('a rule behind the name of a user is no password, and the log says how each line was read', async () => {
  const rules =
    `+@read ~app:* -@dangerous >old sanitize-payload #${'a'.repeat(64)} +get -config|set %R~k &news (+get) ON`.split(
      ' ',
    );
  const lines = rules.map((rule, i) => `user u${i} ${rule}`);
  const node = await startNode({ config: fileWith(...lines, 'user short +Zm9v/4=', 'user bob>old on') });
  const redis = await RedisServer.start('--include', fileWith(...lines));
  onTestFinished(() => redis.stop());
  for (const [i, rule] of rules.entries())
    expect(await node.command('AUTH', `u${i}`, rule), rule).toBe(await redis.command('AUTH', `u${i}`, rule));
  expect(await node.command('AUTH', 'short', '+Zm9v/4=')).toBe('+OK\r\n');
  expect(node.process.output).toMatch(/user u0 cannot log in.*user short has all rights/s);
  expect(node.process.output).not.toMatch(/Zm9v|>old/);
});

it('an ACL file may name all databases, modules, and whatever Redis and Valkey have', async () => {
  const line = 'user app on >pw ~* alldbs +get +@json -@search +json.get -FT.CONFIG|set (alldbs ~k +set)';
  const node = await startNode({ aclfile: fileWith(line) });
  const replies = await (await node.connect()).pipeline([
    ['AUTH', 'app', 'pw'],
    ['GET', 'k'],
    ['DEL', 'k'],
  ]);
  expect(replies.join('')).toMatch(/^\+OK\r\n\$-1\r\n-NOPERM/);
  const link = await node.connect();
  expect(await link.command('ACL', 'SETUSER', 'any', '-config.set')).toContain('Unknown command');
  for (const program of [VALKEY, NEWEST_REDIS].filter((one) => one !== undefined)) {
    const server = await RedisServer.of(program, []);
    onTestFinished(() => server.stop());
    const list = async (...argv: string[]) => parseReply(await server.command(...argv)) as string[];
    const names = [
      ...(await list('COMMAND', 'LIST')),
      ...(await list('ACL', 'CAT')).map((name) => `@${name}`),
    ];
    const answers = await link.pipeline(names.map((name) => ['ACL', 'SETUSER', 'any', 'reset', `-${name}`]));
    expect.soft(names.filter((_, i) => answers[i] !== '+OK\r\n').join(' ')).toBe('');
  }
});

it('HTTPS serves keys only with a certificate or a password where clients need a certificate', async () => {
  const [ours, foreign] = [
    await certificates(folder.path, 'ours'),
    await certificates(folder.path, 'foreign'),
  ];
  const tls = {
    tls: 'yes',
    'tls-ca-cert-file': ours.ca,
    'tls-cert-file': ours.cert,
    'tls-key-file': ours.key,
  };
  const node = new RingNode((await freePorts(1))[0], join(folder.path, 'data'), { ...tls, user: 'app pw' });
  onTestFinished(async () => void (await node.process.stop('SIGKILL')));
  await node.start({ 'http-port': '0', 'http-tls': 'yes' });
  const url = (await node.httpUrl()).replace('http', 'https');
  // Each request has a new connection, which resumes the session of the one before.
  const agent = new Agent({ ca: readFileSync(ours.ca) });
  const status = (path: string, options = {}) =>
    new Promise((resolve, reject) =>
      request(url + path, { agent, ...options }, (reply) => resolve(reply.resume().statusCode))
        .on('error', reject)
        .end(),
    );
  const showing = ({ cert, key }: typeof ours) => ({ cert: readFileSync(cert), key: readFileSync(key) });
  await expect.poll(() => status('/ready')).toBe(200);
  for (const options of [
    {},
    { method: 'PUT' },
    { method: 'DELETE' },
    { auth: 'default:any' },
    showing(foreign),
    showing(foreign),
  ])
    expect(await status('/kv/k', options)).toBe(401);
  for (const options of [showing(ours), showing(ours), { auth: 'app:pw' }])
    expect(await status('/kv/k', options)).toBe(404);
});

it.each([
  'server "--requirepass hunter2" --port none',
  'server --requirepass:hunter2',
  'server --requirepasshunter2',
  'server --requirepass two hunter2',
  'server --port --requirepass hunter2',
  'server requirepass=hunter2',
  'server --maxclients "5 --cluster-secret hunter2"',
  '"redis-server --requirepass hunter2"',
  'cluster "--cluster-secret hunter2"',
  'status "--password hunter2"',
])('ringkv %s does not repeat the secret', async (line) => {
  const { code, said } = await ran(`cd ${folder.path}; ringkv ${line}`);
  expect(code).toBe(2);
  expect(said).not.toContain('hunter2');
});

it.each([
  'requirepass\nhunter2',
  'port 6379 requirepass hunter2',
  'maxclients 5 user app on >hunter2',
  'requirepass "hunter2',
])('the config file %j is refused without its secret', (text) =>
  expect(() => Settings.load({ flags: { config: fileWith(text) }, env: {} })).toThrow(
    /^(?!.*hunter2).*line \d/s,
  ),
);

it("the log tells when the environment overrides a file's bind", () => {
  const env = { RINGKV_HOST: '0.0.0.0', RINGKV_REQUIREPASS: 'hunter2', RINGKV_PORT: '6379' };
  const { notes } = Settings.load({
    flags: { config: fileWith('bind 127.0.0.1', 'requirepass hunter3', 'port 6379') },
    env,
  });
  expect(notes).toEqual([
    expect.stringMatching(/RINGKV_HOST\) overrides .* line 1: host is 0.0.0.0, not 127.0.0.1$/),
    expect.stringMatching(/line 2: requirepass$/),
  ]);
});

it('the log names still available equivalents of renamed and denied commands', async () => {
  const users = ['user app on >pw ~* +@all -shutdown', 'user safe on >pw ~k +@all -@dangerous'];
  const node = await startNode({ config: fileWith('rename-command SYNC ""', ...users) });
  expect(node.process.output.match(/\w+ is (renamed|denied)[^:]*/g)).toEqual([
    'SYNC is renamed or disabled, but clients can still do the same with KV.BACKUP',
    'SYNC is renamed or disabled, but clients can still do the same with PSYNC',
    'SHUTDOWN is denied to app, but they can still do the same, or more, with KV.LEAVE',
  ]);
});

it('the systemd unit works in the folder that it may write', () => {
  const unit = readFileSync('examples/deploy/ringkv.service', 'utf8');
  expect(unit).toContain(`\nWorkingDirectory=/var/lib/${/^StateDirectory=(.+)/m.exec(unit)![1]}\n`);
});
