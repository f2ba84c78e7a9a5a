import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export interface NodeOptions {
  /** The client port on 127.0.0.1. The default is any free port. */
  readonly port?: number;
  /** The data folder. The default is a temporary folder, which is deleted when the node ends. */
  readonly dir?: string;
  /**
   * Other settings, by their names in docs/settings.md: `{ requirepass: 'secret', 'cache-size': '64mb',
   * sloppy: false }`.
   */
  readonly settings?: Readonly<Record<string, string | number | boolean>>;
  /** Receives each line of the node's log. Only warnings and errors are logged, unless `log-level` is set. */
  readonly onLog?: (line: string) => void;
}

/** A handle to a node that runs in a child process. */
export interface RunningNode {
  readonly port: number;
  readonly dir: string;
  /** The URL for clients, `redis://127.0.0.1:port`. It includes the password if `requirepass` was given. */
  readonly url: string;
  /** Resolves when the node's process has exited, whether by `close`, SHUTDOWN or a failure. */
  readonly ended: Promise<void>;
  /** Lets the node finish its requests, and stops it. It may be called more than once. */
  close(): Promise<void>;
}

/**
 * Starts a node for a test or an application, and rejects with the reason if the start fails. The node runs
 * in a child process, so it does not affect the caller's event loop or signal handlers. Several nodes may run
 * at once, and each ends when the calling program does.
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
    // Wait for 'close', because at 'exit' the last log lines may not have been read yet.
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

/** Converts setting values to the text of a config file. Booleans become `yes` or `no`. */
function texts(settings: Readonly<Record<string, string | number | boolean>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [
      name,
      typeof value === 'boolean' ? (value ? 'yes' : 'no') : String(value),
    ]),
  );
}

/** Passes each line of the child's output to `onLog`. Returns a getter for the message of the latest line. */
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
