import type { Checker } from './checker.js';

/** Matches errors that are caused by the state of the cluster and not by the command. */
const CLUSTER_ERROR =
  /^(NOQUORUM|OVERLOADED|CLUSTERDOWN|UNBLOCKED|MISCONF|ERR the command was run|connection )/;
export const IN_DOUBT = /may have been (applied|taken)/;
/**
 * Longest allowed wait for a reply, in ms, not counting time in which any node is busy. A pipeline may span a
 * failover and many Paxos rounds.
 */
const MAX_IDLE_WAIT_MS = 4000;

/** A period during which some nodes are dead, frozen or cut off, or have yet to rejoin. */
export interface Outage {
  readonly addresses: readonly string[];
  /** Simulated time at which the outage ended, in ms, or `Infinity` while it lasts. */
  until: number;
}

/** Commands that a client has sent together. */
export interface Exchange {
  readonly address: string;
  readonly text: string;
  /** True if the commands' consistency level requires all replicas. */
  readonly needsAll: boolean;
  /**
   * True if the writes may bypass the registers, so that their outcome is unknown if their coordinator fails.
   */
  readonly isPlain: boolean;
  /** True if one of the commands is a blocking command, which may wait for any length of time. */
  readonly mayBlock: boolean;
}

/**
 * Checks availability: a client of a node in a live, connected majority gets no cluster error, and waits long
 * only while nodes are busy. The check is valid only in runs whose faults report every outage to this class.
 */
export class ServiceWatch {
  isOn = false;
  /** Number of pipelines that were checked because no outage excused them. */
  judged = 0;
  private readonly outages: Outage[] = [];
  private busyUntil = 0;
  private busyMs = 0;

  constructor(
    private readonly checker: Checker,
    private readonly now: () => number,
  ) {}

  /** Simulated time in ms, minus the time in which any node was busy. */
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

  /**
   * Returns true if the node at `address` has been in an outage at any time from `since` on. Without an
   * address, any node counts.
   */
  hadOutage(since: number, address?: string): boolean {
    return this.outages.some(
      ({ until, addresses }) => until >= since && (address === undefined || addresses.includes(address)),
    );
  }

  /**
   * Records that commands were sent. Call the returned function with the errors among their replies, to check
   * those errors and the waiting time.
   */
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
