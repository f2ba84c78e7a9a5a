import { setTimeout as pause } from 'node:timers/promises';
import { encode } from '../../compat-tests/harness/connection.js';
import { RawClient, type ReplyCheck } from '../many/raw-client.js';
import { Queue, type QueueOutcome } from './queue.js';

export type Command = readonly string[];

/**
 * Replicas work on after the reply. So the queue runs on for twice the time of the commands, up to this, ms.
 */
const AFTERMATH_MS = 5000;
export const END = 'end-of-the-trial';

export interface Outcome extends QueueOutcome {
  readonly tookMs: number;
}

/** Sends the commands to `port` as one pipeline, while a queue works at all `ports`. */
export async function besideQueue(
  ports: readonly number[],
  port: number,
  commands: readonly Command[],
  aftermathMs = AFTERMATH_MS,
): Promise<Outcome> {
  // Encoding takes a while, which must not count as a wait of the queue.
  const request = Buffer.from([...commands, ['PING', END]].map(encode).join(''), 'latin1');
  const client = await RawClient.open(port);
  const queue = await Queue.start(ports);
  const errors: string[] = [];
  const began = performance.now();
  await client.exchange([request], untilEnd(errors)).catch(({ message }: Error) => errors.push(message));
  const tookMs = performance.now() - began;
  client.close();
  await pause(Math.min(aftermathMs, 2 * tookMs));
  const outcome = await queue.stop();
  return { ...outcome, tookMs, errors: [...errors, ...outcome.errors] };
}

/**
 * Skims RESP2 replies up to `END`, and collects the errors at any depth. A full parser would delay the queue.
 */
export function untilEnd(errors: string[]): ReplyCheck {
  let [rest, tail, at] = ['', '', 0];
  return (chunk) => {
    const news = chunk.toString('latin1');
    const text = rest + news;
    for (let end = text.indexOf('\r\n', at); end !== -1; end = text.indexOf('\r\n', at)) {
      if (text[at] === '-') errors.push(text.slice(at + 1, end));
      const length = text[at] === '$' ? Number(text.slice(at + 1, end)) : -1;
      at = end + 2 + (length < 0 ? 0 : length + 2);
    }
    rest = text.slice(at);
    at = Math.max(0, at - text.length);
    tail = (tail + news).slice(-END.length - 2);
    return tail === `${END}\r\n`;
  };
}

export function hasFailed({ errors, lost }: QueueOutcome): boolean {
  return errors.length > 0 || lost > 0;
}
