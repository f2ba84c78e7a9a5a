import { setTimeout as pause } from 'node:timers/promises';
import { Balancer } from '../../harness/balancer.js';
import { settles } from '../../harness/waiting.js';
import { Nodes, type Target } from '../nodes.js';

const REST_MS = 20;
const PROGRESS_WAIT_MS = 90_000;

/** An error that a library reports. Any other error is a wrong reply, or a loss. */
export class LibraryError extends Error {}

/** Rejects with a `LibraryError` if a call of a library fails. */
export function called<T>(call: Promise<T>): Promise<T> {
  return call.catch(({ message }: Error) => Promise.reject(new LibraryError(message)));
}

/** The use of one library, which remembers what was acknowledged. */
export interface Library {
  readonly name: string;
  /** Does one piece of work, and waits for its result. No two rounds have the same number. */
  round(number: number): Promise<void>;
  /** Throws unless everything that was acknowledged is there. No round is under way. */
  check(): Promise<void>;
  end(): Promise<void> | void;
}

/** What a library is handed: the only address that it knows, and where to report errors outside a round. */
export interface Site {
  readonly port: number;
  /** Begins the names of keys that are used together: a hash tag on a sharded cluster. */
  readonly prefix: string;
  failed(error: Error): void;
}

/**
 * Libraries with their default settings, which work in rounds behind a load balancer with a readiness probe.
 * They may report errors only in an outage.
 */
export class Application {
  /** For each library, the stage at which its latest successful round began. */
  private readonly passed = new Map<Library, number>();
  private readonly busy = new Set<Library>();
  private readonly faults: string[] = [];
  private readonly lastErrors = new Map<string, string>();
  private stage = 0;
  private isOutage = false;
  private isHeld = false;
  private isOver = false;

  private constructor(
    private readonly nodes: Nodes,
    private readonly balancer: Balancer<string>,
    private readonly port: number,
  ) {}

  static async start(target: Target): Promise<Application> {
    const nodes = new Nodes(target);
    let turn = 0;
    const balancer = new Balancer(
      () => nodes.serving().filter((_, i, all) => i === turn % all.length),
      (address) => {
        turn++;
        return nodes.dial(address);
      },
    );
    await settles(
      () => nodes.serving(),
      ({ length }) => length === target.addresses().length,
    );
    return new Application(nodes, balancer, await balancer.listen());
  }

  use<Some extends Library>(Kind: new (site: Site) => Some, prefix = ''): Some {
    const library: Some = new Kind({
      port: this.port,
      prefix,
      failed: (error) => this.failed(library, error),
    });
    this.passed.set(library, -1);
    void this.run(library);
    return library;
  }

  /** Resolves when every library has begun and ended a round without an error. */
  async works(): Promise<void> {
    const stage = ++this.stage;
    await this.waitFor(() => [...this.passed.keys()].filter((one) => this.passed.get(one)! < stage), 'work');
  }

  /** Libraries may report errors while `outage` runs, and until each works again. */
  async despite(outage: () => Promise<unknown>): Promise<void> {
    this.isOutage = true;
    await outage();
    await this.works();
    this.isOutage = false;
  }

  /** Resolves when a library has reported such an error. */
  async reports(error: RegExp): Promise<void> {
    const hasIt = (messages: string[]): boolean => messages.some((message) => error.test(message));
    await settles(() => [...this.lastErrors.values()], hasIt, PROGRESS_WAIT_MS, `a library reports ${error}`);
  }

  /** No round is under way while `meanwhile` runs. */
  async held(meanwhile: () => unknown): Promise<void> {
    this.isHeld = true;
    await this.waitFor(() => [...this.busy], 'end their rounds');
    await meanwhile();
    this.isHeld = false;
  }

  async check(): Promise<void> {
    await this.works();
    await this.held(() => Promise.all([...this.passed.keys()].map((library) => library.check())));
    this.throwFaults();
  }

  async end(): Promise<void> {
    this.isOver = true;
    await Promise.all([...this.passed.keys()].map((library) => library.end()));
    this.balancer.close();
    this.nodes.close();
  }

  private async run(library: Library): Promise<void> {
    for (let number = 1; !this.isOver; await pause(REST_MS)) {
      if (this.isHeld) continue;
      const { stage } = this;
      this.busy.add(library);
      await library.round(number++).then(
        () => this.passed.set(library, stage),
        (error) => this.failed(library, error),
      );
      this.busy.delete(library);
    }
  }

  private failed({ name }: Library, error: Error): void {
    if (!(this.isOutage && error instanceof LibraryError)) this.faults.push(`${name}: ${error.message}`);
    this.lastErrors.set(name, error.message);
  }

  private async waitFor(laggards: () => readonly Library[], what: string): Promise<void> {
    await settles(
      () => laggards().map(({ name }) => `${name} (last error: ${this.lastErrors.get(name) ?? 'none'})`),
      (left) => left.length === 0 || this.faults.length > 0,
      PROGRESS_WAIT_MS,
      `all libraries ${what}`,
    );
    this.throwFaults();
  }

  private throwFaults(): void {
    if (this.faults.length > 0) throw new Error([...new Set(this.faults)].join('\n'));
  }
}
