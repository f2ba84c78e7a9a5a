// Replays the recorded answers of a Redis with search against new nodes. ../README.md describes the files.

import { join } from 'node:path';
import type { RespConnection } from '../harness/connection.js';
import { dataSetsIn, recordingsIn } from '../harness/files/recordings.js';
import { parseReply } from '../harness/replies.js';
import { RingCluster } from '../harness/servers.js';
import { type Answer, missOf } from './compare.js';

interface Head {
  readonly dataSet?: string;
  readonly setup: readonly string[][];
}

const PIPELINE = 100;
const EXAMPLES = 3;
const EXAMPLE_LENGTH = 300;
/** The program fails if a smaller share of a file's answers agrees. */
const REQUIRED_SHARE = 0.99;

async function load(connection: RespConnection, dataSet: string, { setup }: Head): Promise<void> {
  const indexes = parseReply(await connection.command('FT._LIST')) as string[];
  for (const command of [...indexes.map((name) => ['FT.DROPINDEX', name]), ['FLUSHALL'], ...setup]) {
    const reply = await connection.command(...command);
    if (reply.startsWith('-')) throw new Error(`${dataSet}: ${command[0]} ${command[1]}: ${reply}`);
  }
}

/** Prints the score and the kinds of misses, and returns the share of answers that agree. */
async function replay(connection: RespConnection, path: string): Promise<number> {
  const misses = new Map<string, string[]>();
  const short = (value: unknown): string => JSON.stringify(value ?? 'an error').slice(0, EXAMPLE_LENGTH);
  let total = 0;
  for (const [index, set] of dataSetsIn<Head, Answer>(path).entries()) {
    const name = set.dataSet ?? `set ${index + 1}`;
    await load(connection, name, set);
    total += set.answers.length;
    while (set.answers.length > 0) {
      const answers = set.answers.splice(0, PIPELINE);
      const replies = (await connection.pipeline(answers.map(({ command }) => command))).map(parseReply);
      for (const [i, answer] of answers.entries()) {
        const miss = missOf(answer, replies[i]);
        if (miss === undefined) continue;
        const kind = `${answer.command[0].toUpperCase()} on ${name}: ${miss}`;
        if (!misses.has(kind)) misses.set(kind, []);
        misses
          .get(kind)!
          .push(
            `${short(answer.command)}\n      Redis:  ${short(answer.reply)}\n      RingKV: ${short(replies[i])}`,
          );
      }
    }
  }
  const agreed = total - [...misses.values()].flat().length;
  console.log(`${path}: ${agreed} of ${total} agree (${((100 * agreed) / total).toFixed(2)} %)`);
  for (const [kind, examples] of misses)
    console.log(
      [`  ${examples.length} times ${kind}`, ...[...new Set(examples)].slice(0, EXAMPLES)].join('\n    '),
    );
  return agreed / total;
}

const [folder, nodes = '3'] = process.argv.slice(2);
const files = folder === undefined ? [] : recordingsIn(folder);
if (files.length === 0 || !/^[1-9]$/.test(nodes)) {
  console.error(
    'Usage: npm run search-answers -- FOLDER [NODES]\nThe folder has *.jsonl.gz files. NODES is 1 to 9, with shards from 4 on.',
  );
  process.exit(2);
}
const cluster = await RingCluster.start(Number(nodes));
try {
  const connection = await cluster.nodes[0].connect();
  for (const file of files)
    if ((await replay(connection, join(folder, file))) < REQUIRED_SHARE) process.exitCode = 1;
} finally {
  await cluster.stop();
}
