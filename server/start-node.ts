import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export interface NodeOptions {
  /** For clients, on 127.0.0.1. Default: any free one. */
  readonly port?: number;
  /** Its data folder. Default: a temporary one, which is deleted when the node ends. */
  readonly dir?: string;
  /**
   * Other settings, by their names in docs/settings.md: `{ requirepass: 'secret', 'cache-size': '64mb',
   * sloppy: false }`.
   */
  readonly settings?: Readonly<Record<string, string | number | boolean>>;
  /** Gets each line of the node's log: warnings and errors, unless the setting `log-level` says otherwise. */
  readonly onLog?: (line: string) => void;
}

/** A node that runs. */
export interface RunningNode {
  readonly port: number;
  readonly dir: string;
  /** For clients: `redis://127.0.0.1:port`, with the password if there is one. */
  readonly url: string;
  /** Settles when the node has ended: by `close`, by a client's SHUTDOWN, or because it could not go on. */
  readonly ended: Promise<void>;
  /** Lets the node finish its requests, and ends it. May be called more than once. */
  close(): Promise<void>;
}

/**
 * Starts a node for a test or an application; rejects with the reason when it cannot start. The node is a
 * process of its own: it neither holds up the caller's event loop nor touches its signals, any number of them
 * may run, and each ends with the program that has started it.
 */
export async function startNode(options: NodeOptions = {}): Promise<RunningNode> {
  const { port = 0, dir, settings = {}, onLog } = options;
  const flags = texts({
    'log-level': 'warn',
    'log-format': 'json',
    port,
    ...(dir !== undefined && { dir }),
    ...settings,
  });
  const child = fork(fileURLToPath(new URL('child-node.js', import.meta.url)), {
    env: Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('RINGKV_'))),
    execArgv: [],
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  const last = followLog(child, onLog);
  const ended = new Promise<void>((resolve) => {
    child.once('exit', () => resolve());
  });
  child.send(flags);
  const started = await new Promise<{ port: number; dir: string }>((resolve, reject) => {
    child.once('message', resolve as (message: unknown) => void);
    child.once('error', reject);
    // Not 'exit': its last words may still be on their way then.
    child.once('close', () => reject(new Error(`the node did not start: ${last()}`)));
  });
  const password = flags['requirepass'] ? `:${encodeURIComponent(flags['requirepass'])}@` : '';
  return {
    ...started,
    url: `redis://${password}127.0.0.1:${started.port}`,
    ended,
    close: () => {
      if (child.connected) child.disconnect();
      return ended;
    },
  };
}

/** As they would stand in a config file. */
function texts(settings: Readonly<Record<string, string | number | boolean>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [
      name,
      typeof value === 'boolean' ? (value ? 'yes' : 'no') : String(value),
    ]),
  );
}

/** Passes the lines on. Returns what tells the text of the last one. */
function followLog(child: ChildProcess, onLog: NodeOptions['onLog']): () => string {
  let last = '';
  for (const output of [child.stdout!, child.stderr!]) {
    let rest = '';
    output.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop()!;
      for (const line of lines) {
        last = line;
        onLog?.(line);
      }
    });
  }
  return () => messageIn(last);
}

function messageIn(line: string): string {
  try {
    return String(JSON.parse(line).msg);
  } catch {
    return line;
  }
}
