import type { Checker } from './checker.js';

/** Errors that the cluster causes, whatever the command. */
const CLUSTER_ERROR =
  /^(NOQUORUM|OVERLOADED|CLUSTERDOWN|UNBLOCKED|MISCONF|ERR the command was run|connection )/;
export const IN_DOUBT = /may have been (applied|taken)/;
/**
 * The longest wait for a reply, in ms during which no node is busy. A pipeline may span a failover and many
 * rounds.
 */
const MAX_IDLE_WAIT_MS = 4000;

/** A time during which some nodes are dead, frozen or cut off, or have yet to rejoin. */
export interface Outage {
  readonly addresses: readonly string[];
  /** `Infinity` while it lasts. */
  until: number;
}

/** Commands that a client has sent together. */
export interface Exchange {
  readonly address: string;
  readonly text: string;
  /** Its level asks for all replicas. */
  readonly needsAll: boolean;
  /** Its writes may bypass the registers, so their outcome is lost with their coordinator. */
  readonly isPlain: boolean;
  /** It contains a blocking command. */
  readonly mayBlock: boolean;
}

/**
 * Judges service: a client of a node in a live, connected majority gets no error, and waits only while nodes
 * are busy. This holds in runs whose faults report every outage here.
 */
export class ServiceWatch {
  isOn = false;
  /** Exchanges that had to succeed. */
  judged = 0;
  private readonly outages: Outage[] = [];
  private busyUntil = 0;
  private busyMs = 0;

  constructor(
    private readonly checker: Checker,
    private readonly now: () => number,
  ) {}

  /** A clock that stands still while any node is busy, in ms. */
  get idleMs(): number {
    return Math.max(this.now(), this.busyUntil) - this.busyMs;
  }

  noteBusy(until: number): void {
    this.busyMs += Math.max(0, until - Math.max(this.now(), this.busyUntil));
    this.busyUntil = Math.max(this.busyUntil, until);
  }

  beginOutage(addresses: readonly string[]): Outage {
    const outage = { addresses, until: Number.POSITIVE_INFINITY };
    this.outages.push(outage);
    return outage;
  }

  /** Whether that node, or by default any node, has been out at some moment since then. */
  hadOutage(since: number, address?: string): boolean {
    return this.outages.some(
      ({ until, addresses }) => until >= since && (address === undefined || addresses.includes(address)),
    );
  }

  /** Returns the function that judges the errors among the replies. */
  sent({ address, text, needsAll, isPlain, mayBlock }: Exchange): (errors: readonly string[]) => void {
    const [sentAt, idleAt] = [this.now(), this.idleMs];
    const complain = (what: string): void =>
      this.checker.violation(
        `${address}, in a live majority from ${Math.round(sentAt)} to ${Math.round(this.now())} ms, ${what}: ${text}`,
      );
    return (errors) => {
      if (this.hadOutage(sentAt, needsAll ? undefined : address)) return;
      this.judged++;
      const mayDoubt = isPlain && this.hadOutage(sentAt);
      const error = errors.find((one) => CLUSTER_ERROR.test(one) && !(mayDoubt && IN_DOUBT.test(one)));
      const waitedMs = Math.round(this.idleMs - idleAt);
      if (error !== undefined) complain(`answered "${error}"`);
      else if (waitedMs > MAX_IDLE_WAIT_MS && !mayBlock)
        complain(`took ${waitedMs} ms while no node was busy`);
    };
  }
}
