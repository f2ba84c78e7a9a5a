// Each WebAssembly memory reserves gigabytes of addresses. Vector tables must leave some to other commands.
import { expect, it, onTestFinished } from 'vitest';
import { RespConnection } from '../harness/connection.js';
import { freePorts } from '../harness/ports.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, temporaryFolder } from '../harness/servers.js';

/** The codes of each set fill a block that would get a memory of its own. */
const [SETS, MEMBERS, DIMENSIONS] = [20, 300, 4096];

it.runIf(process.platform === 'linux').each([64, 128])(
  'with %i GB of addresses, scripts and bit counts work after many vector searches',
  async (gigabytes) => {
    const folder = temporaryFolder();
    const [port] = await freePorts(1);
    const server = [process.execPath, MAIN, 'server', '--port', `${port}`, '--dir', folder.path];
    const node = new TestProcess('sh', [
      '-c',
      `ulimit -v ${gigabytes * 2 ** 20} && exec "$@"`,
      'sh',
      ...server,
    ]);
    onTestFinished(async () => {
      await node.stop('SIGKILL');
      folder.remove();
    });
    await node.says(/listening on/);
    const client = await RespConnection.open(port);
    onTestFinished(() => client.close());
    const vector = (member: number): string =>
      Buffer.from(
        Float32Array.from({ length: DIMENSIONS }, (_, i) => Math.sin(i * (member + 1))).buffer,
      ).toString('latin1');
    await client.pipeline(
      Array.from({ length: MEMBERS }, (_, i) => ['VADD', 'set', 'FP32', vector(i), `m${i}`]),
    );
    for (let i = 0; i < SETS; i++) {
      await client.command('COPY', 'set', `set:${i}`);
      expect(await client.command('VSIM', `set:${i}`, 'ELE', 'm7', 'COUNT', '1')).toBe('*1\r\n$2\r\nm7\r\n');
    }
    await client.command('SET', 'bits', '\x01'.repeat(100_000));
    expect(await client.command('EVAL', 'return 1', '0')).toBe(':1\r\n');
    expect(await client.command('BITCOUNT', 'bits')).toBe(':100000\r\n');
  },
);
