import { RespConnection } from '../compat-tests/harness/connection.js';
import { freePorts } from '../compat-tests/harness/ports.js';
import { TestProcess } from '../compat-tests/harness/process.js';
import { temporaryFolder } from '../compat-tests/harness/servers.js';
import { until } from '../compat-tests/harness/waiting.js';

/** A Kvrocks server in a temporary folder. */
export class Kvrocks {
  process!: TestProcess;
  private readonly folder = temporaryFolder();

  private constructor(
    private readonly program: string,
    readonly port: number,
    private readonly settings: Record<string, string>,
  ) {}

  static async start(program: string, settings: Record<string, string> = {}): Promise<Kvrocks> {
    const [port] = await freePorts(1);
    const server = new Kvrocks(program, port, settings);
    await server.run();
    return server;
  }

  /** Starts it again on its data. */
  async restart(signal?: NodeJS.Signals): Promise<void> {
    await this.process.stop(signal);
    await this.run();
  }

  async stop(): Promise<void> {
    await this.process.stop('SIGKILL');
    this.folder.remove();
  }

  private async run(): Promise<void> {
    const { port } = this;
    const settings = { port: String(port), bind: '127.0.0.1', dir: this.folder.path, ...this.settings };
    const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
    this.process = new TestProcess(this.program, flags);
    await until(async () => (await RespConnection.once(port, ['PING']).catch(String)) === '+PONG\r\n');
  }
}
