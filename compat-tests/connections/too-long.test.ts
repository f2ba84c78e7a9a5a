// @module-tag long
import { connect } from 'node:net';
import { expect, it } from 'vitest';
import { leaderOf } from '../harness/cluster-sight.js';
import { encode } from '../harness/connection.js';
import { CLUSTERS, startAs } from '../harness/layouts.js';

const GETS = 600;

/** The first line of what a node answers last. */
function lastLine(port: number, commands: readonly string[][]): Promise<string> {
  return new Promise((resolve, reject) => {
    let said = '';
    const socket = connect(port, '127.0.0.1', () => socket.write(commands.map(encode).join(''), 'latin1'));
    socket.on('data', (bytes) => {
      said += bytes.toString('latin1', 0, 10_000);
      const end = /(?:^|QUEUED\r\n)([*-].*)\r\n/.exec(said);
      if (end === null) return;
      socket.destroy();
      resolve(end[1]);
    });
    socket.on('error', reject);
  });
}

it.each(CLUSTERS)(
  'on %s, a forwarded transaction whose reply exceeds the longest string gets an error',
  async (layout) => {
    const ring = await startAs(layout);
    try {
      const writer = await ring.nodes[0].connect();
      expect(await writer.command('SET', 'k', 'x'.repeat(1 << 20))).toBe('+OK\r\n');
      const gets = Array.from({ length: GETS }, () => ['GET', 'k']);
      const { port: coordinator } = await leaderOf(ring.nodes, 'k');
      for (const { port } of ring.nodes)
        if (port !== coordinator)
          expect(await lastLine(port, [['MULTI'], ...gets, ['EXEC']])).toMatch(
            /^-ERR the command was run, but its reply is longer/,
          );
      for (const node of ring.nodes) {
        const connection = await node.connect();
        expect(await connection.command('STRLEN', 'k')).toBe(`:${1 << 20}\r\n`);
        connection.close();
      }
    } finally {
      await ring.stop();
    }
  },
);
