import type { ClientState } from '../../connections/client/index.js';
import type { CommandRow } from '../../execution/table/index.js';
import { shownCommand } from './slow-log.js';

/** What is shown of a command: enough for nearly all, and never more than fits a string. */
const MAX_ARGUMENTS = 1024;
const MAX_CHARS = 8192;

/**
 * MONITOR (https://redis.io/docs/latest/commands/monitor/): who watches is told of every command that a
 * client of this node has run, wherever its keys are.
 */
export class Monitors {
  private readonly clients = new Set<ClientState>();
  /** By the `argv` of a script's command: its calls, which are shown behind it. */
  private readonly calls = new WeakMap<readonly string[], readonly string[]>();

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

  /** `lines`: see `scriptLine`. */
  noteCalls(argv: readonly string[], lines: readonly string[]): void {
    if (lines.length > 0) this.calls.set(argv, lines);
  }

  /** The command `inner` has run as a part of `outer`, which is shown in its place. */
  passOn(inner: readonly string[], outer: readonly string[]): void {
    if (this.on) this.noteCalls(outer, this.calls.get(inner) ?? []);
  }

  tell({ spec }: CommandRow, argv: readonly string[], db: number, from: ClientState, nowMs: number): void {
    if (spec.flags.includes('admin')) return;
    const time = (nowMs / 1000).toFixed(6);
    const lines = [lineOf(argv, db, from.address), ...(this.calls.get(argv) ?? [])];
    this.calls.delete(argv);
    const text = lines.map((line) => `+${time} ${line}\r\n`).join('');
    for (const client of this.clients) client.push(text);
  }
}

/** A call of a script as it is shown, without the time. It holds no password, so it may travel. */
export function scriptLine(argv: readonly string[], db: number): string {
  return lineOf(argv, db, 'lua');
}

function lineOf(argv: readonly string[], db: number, from: string): string {
  return `[${db} ${from}] ${shownCommand(argv, MAX_ARGUMENTS, MAX_CHARS).map(quoted).join(' ')}`;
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
