import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { RingCluster, temporaryFolder } from '../harness/servers.js';
import { settles } from '../harness/waiting.js';

const NAME = 'ts-retention-policy';

it('a shared setting outlasts a restart, until it is edited in the config of any node', async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const files = ['a', 'b'].map((name) => ({ config: join(folder.path, name) }));
  for (const { config } of files) writeFileSync(config, `${NAME} 0\n`);
  const cluster = await RingCluster.start(2, {}, undefined, undefined, files);
  onTestFinished(() => cluster.stop());
  const { nodes } = cluster;

  async function restartsWith(value: string): Promise<void> {
    await Promise.all(nodes.map((node) => node.process.stop()));
    await Promise.all(nodes.map((node) => node.start()));
    for (const node of nodes) {
      await node.serves();
      await settles(
        () => node.command('CONFIG', 'GET', NAME),
        (reply) => reply.endsWith(`\n${value}\r\n`),
      );
    }
  }

  for (const node of nodes) await node.serves();
  expect(await nodes[0].command('CONFIG', 'SET', NAME, '1000')).toBe('+OK\r\n');
  expect(await nodes[0].command('CONFIG', 'REWRITE')).toBe('+OK\r\n');
  writeFileSync(files[0].config, `${NAME} 0\n`);
  await restartsWith('0');
  expect(await nodes[1].command('CONFIG', 'SET', NAME, '2000')).toBe('+OK\r\n');
  await restartsWith('2000');
});
