import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { onTestFinished } from 'vitest';
import { readCommands } from '../../server/services/rdb/index.js';
import { Move } from '../harness/move.js';
import type { RingNode } from '../harness/servers.js';
import { bytesOf } from '../saved/bytes.js';

/**
 * Stands in for a Redis with modules, which tests cannot install: it answers PSYNC with this RDB file and
 * this stream. Resolves when an importer has copied the file to the target.
 */
export async function followMock(rdb: Buffer, log: Buffer, target: RingNode): Promise<void> {
  const head = bytesOf(`+FULLRESYNC ${'a'.repeat(40)} 0\r\n$${rdb.length}\r\n`);
  const stream = Buffer.concat([head, rdb, log]);
  const source = createServer(async (socket) => {
    const serve = async () => {
      for await (const batch of readCommands(socket))
        for (const { argv } of batch)
          if (argv[0].startsWith('KV.')) socket.write('-ERR unknown command\r\n');
          else if (argv[1] !== 'ACK')
            socket.write(argv[0] === 'PSYNC' ? stream : argv[0] === 'REPLCONF' ? '+OK\r\n' : '*0\r\n');
    };
    // The importer is killed at the end.
    await serve().catch(() => socket.destroy());
  });
  await once(source.listen(0, '127.0.0.1'), 'listening');
  const move = Move.of(source.address() as AddressInfo, target);
  onTestFinished(() => move.stop().then(() => void source.close()));
  await move.follow();
}
