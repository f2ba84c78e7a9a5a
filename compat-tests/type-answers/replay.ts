import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { RespConnection } from '../harness/connection.js';
import { type DataSet, dataSetsIn } from '../harness/files/recordings.js';
import { TestProcess } from '../harness/process.js';
import { MAIN, type RingNode } from '../harness/servers.js';
import { agrees, type Leeway, type Outcome, wanted } from './compare.js';
import { bytesOf, type Value, valueIn, type Word } from './values.js';

interface Head {
  readonly name: string;
  readonly protocol: 2 | 3;
  readonly setup: readonly Word[][];
  /** The RDB file that holds the data. Sets that name the same file build on each other. */
  readonly imported?: string;
  /** Set if the answers have keyspace events. */
  readonly events?: true;
  /** These commands put the settings back. */
  readonly undo?: readonly Word[][];
}

interface Answer extends Outcome {
  readonly command: readonly (Word | { readonly saved: string })[];
  readonly compare?: Leeway;
  /** The time to wait before the command, in ms. */
  readonly wait?: number;
  /** A name for the reply, by which a later command uses it. */
  readonly save?: string;
  readonly events?: readonly Value[];
}

export interface Miss {
  readonly line: number;
  readonly text: string;
}

const EVENT_CHANNEL = '__keyevent@0__:';
/** An event that has not come by then counts as missing. */
const EVENT_WAIT_MS = 10_000;
/** After the last command of a set, events that are not due get this long to show. */
const SURPLUS_WAIT_MS = 100;
const SHOWN_LENGTH = 400;

/** Empties the server, and replays one file. Returns the number of answers, and those that disagree. */
export async function replay(node: RingNode, folder: string, file: string): Promise<[number, Miss[]]> {
  const sets = dataSetsIn<Head, Answer>(join(folder, file));
  const misses: Miss[] = [];
  for (const [i, set] of sets.entries()) {
    const client = await node.connect();
    try {
      if (set.protocol === 3) await client.command('HELLO', '3');
      if (set.imported === undefined || set.imported !== sets[i - 1]?.imported) {
        await prepare(client, [['FLUSHALL']]);
        if (set.imported !== undefined) await importFile(node, join(folder, set.imported));
      }
      await prepare(client, set.setup);
      misses.push(...(await missesOf(node, client, set)));
    } finally {
      await prepare(client, set.undo ?? []).finally(() => client.close());
    }
  }
  return [sets.reduce((sum, { answers }) => sum + answers.length, 0), misses];
}

async function prepare(client: RespConnection, commands: readonly Word[][]): Promise<void> {
  const replies = await client.pipeline(commands.map((words) => words.map(bytesOf)));
  const failed = replies.findIndex((reply) => reply.startsWith('-'));
  if (failed >= 0) throw new Error(`${shown(commands[failed])} failed: ${replies[failed]}`);
}

async function importFile({ port }: RingNode, path: string): Promise<void> {
  const tool = new TestProcess(process.execPath, [MAIN, 'import', path, '--port', String(port)]);
  if ((await tool.ended()) !== 0) throw new Error(`the import failed: ${tool.output}`);
}

async function missesOf(node: RingNode, client: RespConnection, set: DataSet<Head, Answer>): Promise<Miss[]> {
  const listener = set.events && (await Listener.on(node));
  const saved = new Map<string, Word>();
  const misses: Miss[] = [];
  for (const answer of set.answers) {
    const { command, line, compare, events = [] } = answer;
    const miss = (want: unknown, got: unknown): void => {
      const head = `line ${line} (${set.name}, RESP${set.protocol}): ${shown(command)}`;
      misses.push({ line, text: `${head}\n  Redis:  ${shown(want)}\n  RingKV: ${shown(got)}` });
    };
    if (answer.wait !== undefined) await pause(answer.wait);
    const words = command.map((word) =>
      typeof word === 'object' && 'saved' in word ? saved.get(word.saved)! : word,
    );
    const bytes = await client.command(...words.map(bytesOf));
    const reply = valueIn(bytes);
    if (answer.save !== undefined)
      saved.set(answer.save, bytes.startsWith('$') ? ((reply as Word) ?? '') : '');
    if (listener && answer === set.answers.at(-1)) await pause(SURPLUS_WAIT_MS);
    const heard = (await listener?.take(events.length)) ?? [];
    const want = wanted(answer, compare);
    if (!agrees(want, reply, compare)) miss(want, reply);
    else if (!isDeepStrictEqual(heard, events)) miss({ events }, { events: heard });
  }
  listener?.connection.close();
  return misses;
}

function shown(value: unknown): string {
  return JSON.stringify(value).slice(0, SHOWN_LENGTH);
}

/** Gathers the keyspace events of database 0, each as its name and key. */
class Listener {
  private readonly heard: Value[] = [];

  private constructor(readonly connection: RespConnection) {}

  static async on(node: RingNode): Promise<Listener> {
    const connection = await node.connect();
    await connection.command('PSUBSCRIBE', `${EVENT_CHANNEL}*`);
    const listener = new Listener(connection);
    // It ends when the connection is closed.
    listener.listen().catch(() => {});
    return listener;
  }

  /** Waits for this many events, and returns all that have come. */
  async take(count: number): Promise<Value[]> {
    const deadline = Date.now() + EVENT_WAIT_MS;
    while (this.heard.length < count && Date.now() < deadline) await pause(1);
    return this.heard.splice(0);
  }

  private async listen(): Promise<void> {
    for (;;) {
      const [, , channel, key] = valueIn(await this.connection.next()) as string[];
      this.heard.push([channel.slice(EVENT_CHANNEL.length), key]);
    }
  }
}
