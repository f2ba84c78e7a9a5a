import type { ClientState } from '../client/index.js';
import type { CommandRow } from '../table/index.js';
import { shownCommand } from './slow-log.js';

/** What is shown of a command: enough for nearly all, and never more than fits a string. */
const MAX_ARGUMENTS = 1024;
const MAX_CHARS = 8192;

/**
 * MONITOR (https://redis.io/docs/latest/commands/monitor/): who watches is told of every command that a client of this node has run, wherever
 * its keys are.
 */
export class Monitors {
  private readonly clients = new Set<ClientState>();

  /** Whether anybody watches. */
  get on(): boolean {
    return this.clients.size > 0;
  }

  has(client: ClientState): boolean {
    return this.clients.has(client);
  }

  add(client: ClientState): void {
    this.clients.add(client);
  }

  delete(client: ClientState): void {
    this.clients.delete(client);
  }

  tell({ spec }: CommandRow, argv: readonly string[], db: number, from: ClientState, nowMs: number): void {
    if (spec.flags.includes('admin')) return;
    const words = shownCommand(argv, MAX_ARGUMENTS, MAX_CHARS).map(quoted);
    const line = `+${(nowMs / 1000).toFixed(6)} [${db} ${from.address}] ${words.join(' ')}\r\n`;
    for (const client of this.clients) client.push(line);
  }
}

const ESCAPES: Readonly<Record<string, string>> = {
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\b': '\\b',
  '"': '\\"',
  '\\': '\\\\',
};

/** As Redis writes it (`sdscatrepr`), so that redis-cli can read it again. */
function quoted(text: string): string {
  const plain = text.replace(
    /[^ !#-[\]-~]/g,
    (byte) => ESCAPES[byte] ?? `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
  return `"${plain}"`;
}
