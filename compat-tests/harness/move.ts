import { TestProcess } from './process.js';
import { MAIN } from './servers.js';

/** The importer has applied a full copy, or needs none. */
export const FOLLOWING = /keys copied; following|resuming the import/;
const FULL_COPY_WAIT_MS = 50_000;

interface Server {
  readonly port: number;
}

/** The commands that move one source to one target. */
export class Move {
  private readonly started: TestProcess[] = [];

  constructor(
    private readonly url: string,
    private readonly target: Server,
    private readonly flags: readonly string[] = [],
    private readonly env: Record<string, string> = {},
  ) {}

  static of(source: Server, target: Server): Move {
    return new Move(`redis://127.0.0.1:${source.port}`, target);
  }

  /** Starts `ringkv COMMAND` with the source and the target. */
  start(command: 'import' | 'switch', ...flags: string[]): TestProcess {
    const args = [MAIN, command, this.url, '--port', String(this.target.port), ...this.flags, ...flags];
    this.started.push(new TestProcess(process.execPath, args, this.env));
    return this.started.at(-1)!;
  }

  /** Resolves with the importer once it applies the stream. */
  async follow(...flags: string[]): Promise<TestProcess> {
    const importer = this.start('import', '--follow', ...flags);
    await importer.says(FOLLOWING, FULL_COPY_WAIT_MS);
    return importer;
  }

  /** Resolves with what the command has said; rejects unless it ends with this code. */
  async ends(code: number, command: 'import' | 'switch', ...flags: string[]): Promise<string> {
    const run = this.start(command, ...flags);
    const found = await run.ended();
    if (found === code) return run.output;
    const outputs = this.started.map(({ output }) => output).join('\n---\n');
    throw new Error(`ringkv ${command} ended with ${found}:\n${outputs}`);
  }

  async stop(): Promise<void> {
    await Promise.all(this.started.map((one) => one.stop('SIGKILL')));
  }
}
