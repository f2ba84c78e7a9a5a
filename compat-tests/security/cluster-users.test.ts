// One set of users on real nodes: changes, config files, exports, the HTTP port and the operator's commands.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MAIN, RingCluster, type RingNode, temporaryFolder } from '../harness/servers.js';

const OK = '+OK\r\n';

/** The first word of each reply, on a new connection. */
async function said(node: RingNode, ...lines: string[]): Promise<string> {
  const connection = await node.connect();
  const replies = await connection.pipeline(lines.map((line) => line.split(' ')));
  connection.close();
  return replies.map((reply) => reply.slice(1).split(/\s/)[0]).join(' ');
}

async function restart(node: RingNode, settings?: Record<string, string>): Promise<void> {
  await node.process.stop();
  await node.start(settings);
}

function ringkv(line: string, password = ''): Promise<{ code: unknown; out: string; err: string }> {
  const env = { ...process.env, REDISCLI_AUTH: password };
  return new Promise((done) => {
    execFile(process.execPath, [MAIN, ...line.split(' ')], { env, encoding: 'latin1' }, (error, out, err) =>
      done({ code: error?.code ?? 0, out, err }),
    );
  });
}

describe('on three nodes', () => {
  let cluster: RingCluster;
  let [one, two, three]: readonly RingNode[] = [];
  beforeAll(async () => {
    cluster = await RingCluster.start(3, { 'http-port': '0', user: 'filed on >first ~* +get +set' });
    [one, two, three] = cluster.nodes;
  });
  afterAll(() => cluster.stop());

  /** A node that has just started may be taken for down for a moment. */
  const change = (node: RingNode, line: string): Promise<void> =>
    expect.poll(() => node.command(...line.split(' '))).toBe(OK);

  it('a user is made on one node, outlives a flush, and loses its connections when another deletes it', async () => {
    await change(one, 'ACL SETUSER brief on >pw +ping');
    await change(two, 'FLUSHALL');
    const connection = await three.connect();
    expect(await connection.command('AUTH', 'brief', 'pw')).toBe(OK);
    expect(await two.command('ACL', 'DELUSER', 'brief')).toBe(':1\r\n');
    await expect(connection.command('PING')).rejects.toThrow();
  });

  it('the HTTP port asks for the command that a route stands for', async () => {
    await change(one, 'ACL SETUSER web on >pw ~web:* +set');
    const url = await two.httpUrl();
    const status = async (route: string): Promise<number> => {
      const [method, path] = route.split(' ');
      const headers = { authorization: `Basic ${btoa('web:pw')}` };
      const response = await fetch(url + path, {
        method,
        headers,
        body: method === 'PUT' ? '{"value":""}' : null,
      });
      await response.arrayBuffer();
      return response.status;
    };
    expect([await status('PUT /kv/web:1'), await status('PUT /kv/other')]).toEqual([200, 403]);
    for (const [route, right, allowed] of [
      ['GET /kv/web:1', '+get', 200],
      ['GET /kv/web:1?siblings=1', '+kv.siblings', 200],
      ['GET /kv/web:1?consistency=all', '+kv.consistency', 200],
      ['DELETE /kv/web:1', '+del', 204],
      ['GET /metrics', '+info', 200],
      ['GET /cluster', '+kv.ring', 200],
    ] as const) {
      expect(await status(route), route).toBe(403);
      await change(one, `ACL SETUSER web ${right}`);
      expect(await status(route), route).toBe(allowed);
    }
    expect(await two.command('ACL', 'LOG')).toContain('kv.siblings');
    await change(one, 'ACL SETUSER web -kv.ring');
    expect(await status('GET /')).toBe(403);
    await change(one, 'ACL SETUSER web resetpass');
    expect(await status('GET /metrics')).toBe(401);
  });

  it("the operator's commands log in as a user, and an export brings the users back", async () => {
    await change(one, 'ACL SETUSER ops on >secret ~* +@all -flushall (%R~a +get)');
    const as = `--port ${one.port} --user ops`;
    const [ring, refused, all, without] = await Promise.all([
      ringkv(`ring ${as}`, 'secret'),
      ringkv(`ring ${as}`, 'wrong'),
      ringkv(`export ${as}`, 'secret'),
      ringkv(`export ${as} --no-users`, 'secret'),
    ]);
    expect([ring.code, all.code, without.code]).toEqual([0, 0, 0]);
    expect(refused.err).toContain('WRONGPASS');
    expect(all.out).not.toMatch(/secret|default/);
    expect(without.out).not.toContain('SETUSER');
    const before = await one.command('ACL', 'GETUSER', 'ops');
    await change(one, 'ACL SETUSER ops +flushall >more');
    const connection = await two.connect();
    connection.send(`${all.out}PING\r\n`);
    for (let reply = ''; reply !== '+PONG\r\n'; reply = await connection.next())
      expect(reply).not.toMatch(/^-/);
    connection.close();
    expect(await two.command('ACL', 'GETUSER', 'ops')).toBe(before);
  });

  it('a node that was away has the change, whatever its config says; an edited config counts everywhere', async () => {
    await three.process.stop();
    await expect
      .poll(() => one.command('ACL', 'SETUSER', 'filed', '-set'))
      .toMatch(/^\+OK but not yet confirmed by 127\.0\.0\.1:\d+\r\n$/);
    await three.start();
    await expect.poll(() => said(three, 'AUTH filed first', 'SET a 1')).toBe('OK NOPERM');
    await restart(three, { user: 'filed on >second ~* +get +set' });
    expect(await said(three, 'AUTH filed first', 'AUTH filed second')).toBe('WRONGPASS OK');
    // A new password gives no right back.
    await expect.poll(() => said(one, 'AUTH filed second', 'SET a 1')).toBe('OK NOPERM');
    // The same edit on the next node does not undo what was changed since.
    await change(one, 'ACL SETUSER filed resetpass >third');
    await restart(two, { user: 'filed on >second ~* +get +set' });
    await change(two, 'ACL SETUSER filed +ping');
    expect(await said(two, 'AUTH filed second', 'AUTH filed third')).toBe('WRONGPASS OK');
  });

  it("requirepass is each node's own", async () => {
    expect(await said(one, 'CONFIG SET requirepass mine')).toBe('OK');
    await change(two, 'ACL SETUSER another');
    expect([await said(one, 'PING'), await said(two, 'PING')]).toEqual(['NOAUTH', 'PONG']);
  });
});

describe('on a single node', () => {
  const folder = temporaryFolder();
  const aclfile = join(folder.path, 'users.acl');
  let cluster: RingCluster;
  let node: RingNode;
  beforeAll(async () => {
    writeFileSync(aclfile, 'user app on >pw ~* +@all\nuser old on >pw\n');
    cluster = await RingCluster.start(1, { aclfile });
    [node] = cluster.nodes;
  });
  afterAll(async () => {
    await cluster.stop();
    folder.remove();
  });

  it('changes outlive a kill, also those after ACL SAVE', async () => {
    const changes = ['ACL SETUSER app -get', 'ACL SAVE', 'ACL SETUSER app -set', 'ACL DELUSER old'];
    expect(await said(node, ...changes, 'ACL SETUSER default off')).toBe('OK OK OK 1 OK');
    await node.process.stop('SIGKILL');
    await node.start();
    expect(await said(node, 'PING', 'AUTH old pw', 'AUTH app pw', 'GET a', 'SET a 1')).toBe(
      'NOAUTH WRONGPASS OK NOPERM NOPERM',
    );
  });

  it('a user that is added to the file can log in, and one that is taken out cannot', async () => {
    writeFileSync(aclfile, 'user rescue on >pw ~* +@all\n');
    await restart(node);
    expect(
      await said(node, 'PING', 'AUTH app pw', 'AUTH rescue pw', 'ACL SETUSER default on', 'RESET', 'PING'),
    ).toBe('NOAUTH WRONGPASS OK OK RESET PONG');
  });
});

it('a file that one node has saved for all gives back no right that was taken since', async () => {
  const folder = temporaryFolder();
  const aclfile = join(folder.path, 'users.acl');
  writeFileSync(aclfile, 'user filed on >pw ~* +get\n');
  const cluster = await RingCluster.start(2, { aclfile });
  const [one, two] = cluster.nodes;
  try {
    await expect.poll(() => one.command('ACL', 'SETUSER', 'filed', '+set')).toBe(OK);
    // Changes of one node take turns, so the second comes behind what the save has told the cluster.
    expect(await said(one, 'ACL SAVE', 'ACL SETUSER other')).toBe('OK OK');
    expect(await two.command('ACL', 'SETUSER', 'filed', '-set')).toBe(OK);
    await restart(two);
    await expect.poll(() => two.command('ACL', 'SETUSER', 'other')).toBe(OK);
    for (const node of [one, two]) expect(await said(node, 'AUTH filed pw', 'SET k v')).toBe('OK NOPERM');
  } finally {
    await cluster.stop();
    folder.remove();
  }
});
