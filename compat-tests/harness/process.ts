import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

const START_PATIENCE_MS = 20_000;

/** A snapshot (`suites/bundle.ts`) holds only for the Node.js and the options with which it was made. */
function snapshotFlags(command: string, args: readonly string[], env: Record<string, string>): string[] {
  const { NODE_OPTIONS, SERVER_SNAPSHOT, BUNDLED_MAIN } = { ...process.env, ...env };
  const isOurs = args[0] === BUNDLED_MAIN || args[1] === 'server';
  const fits = command === process.execPath && isOurs && !NODE_OPTIONS;
  return fits && SERVER_SNAPSHOT ? [`--snapshot-blob=${SERVER_SNAPSHOT}`] : [];
}

/** A server process of a test's own. Its output is kept for when something goes wrong. */
export class TestProcess {
  output = '';
  private readonly child: ChildProcess;
  private exited: Promise<number | null>;

  constructor(command: string, args: readonly string[], env: Record<string, string> = {}, cwd?: string) {
    const stdio: StdioOptions = ['ignore', 'pipe', 'pipe'];
    this.child = spawn(command, [...snapshotFlags(command, args, env), ...args], {
      cwd,
      env: { ...process.env, ...env },
      stdio,
    });
    const keep = (bytes: Buffer): void => {
      this.output += bytes.toString();
    };
    this.child.stdout?.on('data', keep);
    this.child.stderr?.on('data', keep);
    this.exited = new Promise((resolve, reject) => {
      this.child.once('error', reject);
      // Not 'exit': output may still be on its way then.
      this.child.once('close', (code) => resolve(code));
    });
    this.exited.catch(() => {});
  }

  get pid(): number {
    return this.child.pid!;
  }

  get running(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Resolves once the output matches; rejects with the output when the process ends or it takes too long. */
  async says(pattern: RegExp, patienceMs = START_PATIENCE_MS): Promise<RegExpExecArray> {
    const deadline = Date.now() + patienceMs;
    for (;;) {
      const found = pattern.exec(this.output);
      if (found !== null) return found;
      if (!this.running || Date.now() > deadline) throw new Error(`never said ${pattern}:\n${this.output}`);
      await pause(20);
    }
  }

  signal(name: NodeJS.Signals): void {
    this.child.kill(name);
  }

  /** Sends SIGSTOP and waits for its effect. On a loaded machine some threads run on for a while. */
  async freeze(): Promise<void> {
    this.signal('SIGSTOP');
    const stat = `/proc/${this.child.pid}/stat`;
    while (existsSync(stat) && !readFileSync(stat, 'utf8').includes(') T ')) await pause(5);
  }

  /** The exit code, null after a signal. */
  ended(): Promise<number | null> {
    return this.exited;
  }

  /** Ends it by a signal and waits for that. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    if (this.running) this.child.kill(signal);
    if (this.child.pid === undefined) await once(this.child, 'error').catch(() => {});
    return this.exited;
  }
}
