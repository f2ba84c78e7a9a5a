// Replays the recorded answers of a Redis with search against new nodes. ../README.md describes the files.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { RespConnection } from '../harness/connection.js';
import { parseReply } from '../harness/replies.js';
import { RingCluster } from '../harness/servers.js';
import { type Answer, missOf } from './compare.js';

interface DataSet {
  readonly dataSet: string;
  readonly setup: readonly string[][];
  readonly answers: Answer[];
}

const PIPELINE = 100;
const EXAMPLES = 3;
const EXAMPLE_LENGTH = 300;
/** The program fails if a smaller share of a file's answers agrees. */
const REQUIRED_SHARE = 0.99;

function dataSetsIn(path: string): DataSet[] {
  const sets: DataSet[] = [];
  for (const line of gunzipSync(readFileSync(path)).toString().trim().split('\n')) {
    const entry: Omit<DataSet, 'answers'> | Answer = JSON.parse(line);
    if ('setup' in entry)
      sets.push({ ...entry, dataSet: entry.dataSet ?? `set ${sets.length + 1}`, answers: [] });
    else sets.at(-1)!.answers.push(entry);
  }
  return sets;
}

async function load(connection: RespConnection, { dataSet, setup }: DataSet): Promise<void> {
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
  for (const set of dataSetsIn(path)) {
    await load(connection, set);
    total += set.answers.length;
    while (set.answers.length > 0) {
      const answers = set.answers.splice(0, PIPELINE);
      const replies = (await connection.pipeline(answers.map(({ command }) => command))).map(parseReply);
      for (const [i, answer] of answers.entries()) {
        const miss = missOf(answer, replies[i]);
        if (miss === undefined) continue;
        const kind = `${answer.command[0].toUpperCase()} on ${set.dataSet}: ${miss}`;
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
const files = folder === undefined ? [] : readdirSync(folder).filter((name) => name.endsWith('.jsonl.gz'));
if (files.length === 0 || !/^[123]$/.test(nodes)) {
  console.error(
    'Usage: npm run search-answers -- FOLDER [NODES]\nThe folder has *.jsonl.gz files. NODES is 1 to 3.',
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
