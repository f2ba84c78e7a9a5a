/**
 * A leaderboard that two halves of a cluster go on with while they cannot see each other. Afterwards it has everybody's points.
 *
 *     npm run example -- leaderboard
 *
 * It starts four nodes in Dynamo mode, cuts the wires between two and two, and heals them.
 */
import { pathToFileURL } from 'node:url';
import { Redis } from 'ioredis';
import { WiredCluster } from '../compat-tests/harness/wired-cluster.js';
import { misses, until } from './cart.js';

const BOARD = 'board:today';

export type Places = readonly string[];

/** The best players with their points, best first. */
export async function best(redis: Redis, count: number): Promise<Places> {
  const found = await redis.zrevrange(BOARD, 0, count - 1, 'WITHSCORES');
  return found.flatMap((name, i) => (i % 2 === 0 ? [`${name} ${found[i + 1]}`] : []));
}

/**
 * Players score, come and leave in the east and in the west; what each half sees, and what both see
 * afterwards.
 */
export async function story(
  say: (line: string) => void = () => {},
): Promise<{ readonly east: Places; readonly west: Places; readonly together: Places }> {
  const cluster = await WiredCluster.start(4, { sharding: 'dynamo' });
  const clients = cluster.nodes.map(({ port }) => new Redis(port));
  const [east, , west] = clients;
  try {
    await east.zadd(BOARD, 100, 'ada', 80, 'ben', 60, 'cleo');
    cluster.wires.part([0, 1], [2, 3]);
    await Promise.all(clients.map((client) => misses(client, 2)));
    say('The wires are cut. Both halves go on playing:');
    await east.zincrby(BOARD, 10, 'ada');
    await west.zincrby(BOARD, 5, 'ada');
    await east.zadd(BOARD, 70, 'dora');
    await west.zadd(BOARD, 90, 'emil');
    await west.zrem(BOARD, 'ben', 'cleo');
    // She has 60 points already, and says that she still plays.
    await east.zadd(BOARD, 60, 'cleo');
    const apart = { east: await best(east, 10), west: await best(west, 10) };
    say(`  east: ${apart.east.join(', ')}`);
    say(`  west: ${apart.west.join(', ')}`);

    cluster.wires.heal();
    const [together] = await Promise.all(
      clients.map((client) =>
        until(
          () => best(client, 10),
          (places) => places.some((place) => place === 'ada 115'),
        ),
      ),
    );
    say(`The wires are whole again, and everybody sees: ${together.join(', ')}`);
    say(
      'All of the points of Ada count. Ben has left. Cleo was removed only where nobody knew that she still plays.',
    );
    return { ...apart, together };
  } finally {
    for (const client of clients) client.disconnect();
    await cluster.stop();
  }
}

if (import.meta.url === pathToFileURL(process.argv[1]).href)
  await story((line) => process.stdout.write(`${line}\n`));
