import type { Clock, TimerHandle } from '../environment.js';
import { NOBODY, type Topology } from '../ring/index.js';
import type { PeerId } from '../rpc/index.js';

/** What a client's node asks the coordinator of a slot for. */
export interface Visit {
  readonly slot: number;
  /** The client's number on its node. */
  readonly id: number;
  /** Its place among those who wait; 0: it has none yet. */
  readonly ticket: number;
  /** Takes an element if it is the client's turn. Otherwise it only gets its place. */
  readonly takes: boolean;
}

/**
 * `ticket` is the client's place in the queue if there was nothing to take, and otherwise 0. `failure` is a whole error
 * line, or `OUTCOME_LOST`. `isRerouted`: the visit may have run on another node than the slot's coordinator.
 */
export type VisitDone = (ticket: number, failure: string | null, isRerouted?: boolean) => void;

/** The failure of a linearizable visit that may have taken an element, and whose reply cannot be recovered. */
export const OUTCOME_LOST = 'lost';

/** How a blocking command ends. After `stopping` (its node stops) and `lost` the connection closes without a reply. */
export type Ending = 'served' | 'timeout' | 'gone' | 'stopping' | 'lost' | { readonly error: string };

/** A command that waits for an element, as the server or the simulator carries it out. */
export interface BlockingCommand {
  /** Of its keys, each once, in the order in which they are tried. */
  readonly slots: readonly number[];
  /** 0: it waits for ever. */
  readonly timeoutMs: number;
  /** Time alone may bring it something: it asks for its places every second. */
  readonly isRestless?: boolean;
  visit(visit: Visit, done: VisitDone): void;
  /** There is nothing to be had at once. */
  blocked(): void;
  /** Comes once. */
  ended(how: Ending): void;
}

export interface BlockedClientHost {
  readonly clock: Clock;
  topology(): Topology;
  /** Tells the coordinator that the client waits no more. */
  leave(coordinator: PeerId, id: number): void;
  /** True: no visit may begin while the cluster changes its mode, and `resume` follows. */
  delays(resume: () => void): boolean;
  /** Calls `again` in a moment. */
  later(client: BlockedClient): void;
  ended(client: BlockedClient): void;
}

/** For plain pops, which no journal records. */
const UNBLOCKED_IN_DOUBT =
  'UNBLOCKED the coordinator was lost while it served this client; an element may have been taken';

/** Failures of the cluster, which may pass; all others are the command's own. */
const PASSING = /^(NOQUORUM|OVERLOADED|CLUSTERDOWN|MISCONF)/;
const MAY_HAVE_TAKEN = /may have been applied/;
/** The longest timer there is, ms. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/** The client's place at the coordinator of one slot. */
interface Stand {
  readonly slot: number;
  /** What has yet to be asked for there. */
  wants: 'element' | 'place' | null;
  ticket: number;
  /** Who has given it the place; NOBODY: it has none. */
  coordinator: PeerId;
  /** The coordinator that a visit is under way to. */
  visited?: PeerId | undefined;
}

/**
 * A client that waits for an element, on the node it is connected to.
 *
 * Promises: it gets one element at most, and nothing is taken for it once it is gone; one visit is under way at a time. It ends when it is served,
 * when its time is up or when it is unblocked, whatever becomes of the coordinators.
 */
export class BlockedClient {
  private readonly stands: readonly Stand[];
  /** By `Clock.elapsed`; 0: never. */
  private readonly deadline: number;
  private timer: TimerHandle | null = null;
  private isGoing = false;
  private isVisiting = false;
  /** Nothing was there at once. */
  isBlocked = false;
  private isOver = false;
  /** How it ends, unless the visit under way serves it. */
  private ending: Ending | null = null;

  constructor(
    private readonly host: BlockedClientHost,
    readonly id: number,
    private readonly command: BlockingCommand,
  ) {
    const { slots, timeoutMs } = command;
    this.stands = slots.map((slot) => ({ slot, wants: 'element', ticket: 0, coordinator: NOBODY }));
    this.deadline = timeoutMs === 0 ? 0 : host.clock.elapsed() + timeoutMs;
  }

  /** Asks for what it has yet to ask for, one thing after the other. */
  go(): void {
    // A visit may end before it returns.
    if (this.isGoing) return;
    this.isGoing = true;
    while (!this.isVisiting && !this.isOver) {
      const { stands, ending } = this;
      if (ending !== null) this.finish(ending, NOBODY);
      else {
        const next =
          stands.find(({ wants }) => wants === 'element') ?? stands.find(({ wants }) => wants !== null);
        if (next === undefined || (this.isBlocked && this.host.delays(this.resume))) break;
        this.visit(next);
      }
    }
    this.isGoing = false;
    if (!this.isVisiting && !this.isOver && !this.isBlocked) this.block();
  }

  /** It is its turn in that slot. */
  called(slot: number): void {
    const stand = this.stands.find((one) => one.slot === slot);
    if (stand === undefined) return;
    stand.wants = 'element';
    this.go();
  }

  /** Whether it has to ask for a place again: another node coordinates one of its slots, or `forgetful` did and knows nothing any more. */
  missesPlace(forgetful: PeerId = NOBODY): boolean {
    const { firstLive } = this.host.topology();
    for (const stand of this.stands) {
      const coordinator = stand.visited ?? stand.coordinator;
      if (coordinator === forgetful || coordinator !== firstLive[stand.slot]) stand.wants ??= 'place';
    }
    return this.stands.some(({ wants }) => wants !== null);
  }

  /** In case a call was lost between two nodes. */
  askAgain(): void {
    const { self } = this.host.topology();
    for (const stand of this.stands) if (stand.coordinator !== self) stand.wants ??= 'place';
    this.go();
  }

  /** Asks for its places again, also at its own node. */
  lookAgain(): void {
    if (!this.isBlocked) return;
    for (const stand of this.stands) stand.wants ??= 'place';
    this.go();
  }

  /** Ends it, unless it is being served just now. */
  end(how: Ending): void {
    this.ending ??= how;
    this.go();
  }

  private readonly resume = (): void => this.go();

  private visit(stand: Stand): void {
    const { slot, ticket, wants } = stand;
    const takes = wants === 'element';
    stand.wants = null;
    const coordinator = this.host.topology().firstLive[slot];
    this.isVisiting = true;
    stand.visited = coordinator;
    this.command.visit({ slot, id: this.id, ticket, takes }, (place, failure, isRerouted) => {
      this.isVisiting = false;
      stand.visited = undefined;
      if (place > 0) {
        stand.ticket = place;
        stand.coordinator = coordinator;
        // A reply from a journal, or from a stand-in leader, has put the client into none of the coordinator's queues.
        if (isRerouted) stand.wants ??= 'place';
      } else if (failure === null) this.finish('served', isRerouted ? NOBODY : coordinator);
      else if (failure === OUTCOME_LOST) this.finish('lost', NOBODY);
      else this.failed(stand, takes, failure);
      this.go();
    });
  }

  private failed(stand: Stand, takes: boolean, failure: string): void {
    const mayPass = PASSING.test(failure);
    if (mayPass && takes && MAY_HAVE_TAKEN.test(failure))
      return this.finish({ error: UNBLOCKED_IN_DOUBT }, NOBODY);
    // As any other command, until it has begun to wait.
    if (!mayPass || (!this.isBlocked && stand.ticket === 0)) return this.finish({ error: failure }, NOBODY);
    stand.coordinator = NOBODY;
    this.host.later(this);
  }

  private block(): void {
    this.isBlocked = true;
    this.command.blocked();
    if (!this.isOver) this.setTimer();
  }

  private setTimer(): void {
    if (this.deadline === 0) return;
    const { clock } = this.host;
    const left = Math.max(0, this.deadline - clock.elapsed());
    this.timer = clock.setTimer(Math.min(left, LONGEST_TIMER_MS), () => {
      if (left > LONGEST_TIMER_MS) this.setTimer();
      else this.end('timeout');
    });
  }

  /** `servedBy`: it knows already that the client waits no more. */
  private finish(how: Ending, servedBy: PeerId): void {
    if (this.timer !== null) this.host.clock.clearTimer(this.timer);
    this.isOver = true;
    const coordinators = new Set(this.stands.map(({ coordinator }) => coordinator));
    for (const coordinator of coordinators)
      if (coordinator !== NOBODY && coordinator !== servedBy) this.host.leave(coordinator, this.id);
    this.host.ended(this);
    this.command.ended(how);
  }
}
