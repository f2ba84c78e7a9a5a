import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { connectIoredisCluster, connectNodeRedisCluster } from '../../compat-tests/harness/smart-clients.js';

interface Commands {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
  incr(key: string): Promise<unknown>;
}

/**
 * What an application has in its hands: a client library with its defaults, which reconnects and sends again
 * as it sees fit.
 */
export interface Client extends Commands {
  readonly library: string;
  close(): void;
}

const HOST = '127.0.0.1';

export async function ioredis(port: number): Promise<Client> {
  const client = new Redis({ host: HOST, port, lazyConnect: true });
  // Every one is told to the command that waits as well, if it fails.
  client.on('error', () => {});
  await client.connect();
  return clientOf('ioredis', client, () => client.disconnect());
}

/** Finds the other nodes by the one it is told of, as an application does that means to outlive it. */
export async function ioredisCluster(port: number): Promise<Client> {
  const client = await connectIoredisCluster([port]);
  return clientOf('ioredis Cluster', client, () => client.disconnect());
}

export async function nodeRedis(port: number): Promise<Client> {
  const client = createClient({ socket: { host: HOST, port } });
  client.on('error', () => {});
  await client.connect();
  return clientOf('node-redis', client, () => client.destroy());
}

export async function nodeRedisCluster(port: number): Promise<Client> {
  const client = await connectNodeRedisCluster([port]);
  return clientOf('node-redis cluster', client, () => client.destroy());
}

function clientOf(library: string, commands: Commands, close: () => void): Client {
  return {
    library,
    set: (key, value) => commands.set(key, value),
    get: (key) => commands.get(key),
    incr: (key) => commands.incr(key),
    close,
  };
}
