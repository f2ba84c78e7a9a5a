import { type NodeContext, type NodePart, TICK_MS } from '../node-part.js';
import type { Topology } from '../ring/index.js';
import type { Calls, Forwarder, PeerId } from '../rpc/index.js';
import type { MemberFacts } from './member-view.js';
import { PeerHealth } from './peer-health.js';
import type { PeerLoads } from './peer-loads.js';

/** A tick that comes later than this was not lived through: what has waited meanwhile waited for this node, ms. */
const LATE_TICK_MS = 1.5 * TICK_MS;
/** Among many peers each is asked for signs less often, so that a node asks for 500 a second at most: ms from one to the next, for each peer there is. */
const ASK_SHARE_MS = 2;
/** A sign that has not come is asked for again after so long, ms. */
const REPEAT_MS = 1000;
/** Of a slow peer that owes a sign for so long nothing is expected any more, ms: so that nobody waits for a second. */
const SILENT_MS = 700;
/** Or for so many heartbeats, if that is longer: rare heartbeats are how an operator asks for patience with silent nodes. */
const SILENT_HEARTBEATS = 3.5;
/** Members named at most, so that what a member says of itself stays short. */
const MAX_NAMED = 16;
/** A disk that has refused a write has to refuse none for so long, ms: one that is nearly full takes some. */
const DISK_REST_MS = 3000;

/** By member, whom it finds slow. */
type Accusations = ReadonlyMap<PeerId, readonly PeerId[]>;

/** A part that asks peers. */
interface Waiting {
  /** How long what it has asked of the peer has waited for its answer, ms. */
  waitsFor(peer: PeerId): number;
}

export interface SlowMembersOptions extends NodeContext {
  /** What is asked of peers for clients. */
  readonly node: {
    readonly coordinator: {
      readonly reads: Waiting & { peerSlow(peer: PeerId): void };
      readonly groups: Waiting;
    };
    readonly replica: { readonly bases: { readonly copies: { isBehind(): boolean } } };
    readonly calls: Pick<Calls, 'isServedBy' | 'peerSlow' | 'peerDown'>;
    readonly forwarder: Pick<Forwarder, 'changed'>;
  };
  readonly loads: PeerLoads;
  readonly heartbeatMs: number;
  readonly registers: () => Waiting;
  /** Asks the peer for a sign of life; its answer goes to `answered`. */
  readonly ask: (peer: PeerId, number: number) => void;
  /** What the member last said of itself. */
  readonly factsOf: (member: PeerId) => MemberFacts | undefined;
  /** What this node finds has changed: the others are to hear of it at once. */
  readonly tell: () => void;
}

/** No `PeerCall`: it is never given up, since how long it takes is what is measured, and it is kept after its answer. */
interface Sign {
  readonly number: number;
  readonly askedMs: number;
  /** When it was asked for again: a peer that is only starting answers nothing. */
  repeatedMs: number;
  /** undefined: it is still to come. */
  tookMs?: number;
}

/**
 * Finds out with the other members who of them is slow. All go by what all say: so a slot has one coordinator, and who is slow knows it.
 *
 * A peer is measured by what is asked of it for clients anyway. How long a command takes says nothing about who runs it: so while the peer runs some, it
 * is asked for signs of life besides; and so is everybody once one of them lets wait, since only he is slow who is slower than the others.
 *
 * A node whose disk refuses writes answers at once, so nobody finds it slow: it names itself. So does one that is copying a huge collection, whose
 * commands would wait there for minutes.
 */
export class SlowMembers implements NodePart {
  private readonly health = new PeerHealth(
    (peer) => this.options.loads.isBusy(peer) || this.options.progress.isBusy(peer),
  );
  /** By peer, the last that was asked for. */
  private readonly signs = new Map<PeerId, Sign>();
  /** Whom this node itself finds slow. */
  private found: readonly PeerId[] = [];
  isDiskFailing = false;
  private isCopying = false;
  /** The last group commit before the one that has kept a round waiting, and until when that counts; null: none has. */
  private lag: { readonly committedSeq: number; untilMs: number } | null = null;
  private tickedMs = 0;
  /** The last group commit that is known to have failed, and from when on that is forgiven. */
  private failedSeq = 0;
  private diskWellFromMs = 0;

  constructor(private readonly options: SlowMembersOptions) {}

  /** The names of those whom this node finds slow, for the others. */
  get accused(): readonly string[] {
    return this.named.slice(0, MAX_NAMED).map((peer) => this.options.topology().members[peer].name);
  }

  private get named(): readonly PeerId[] {
    return this.isDiskFailing || this.isCopying || this.lag !== null
      ? [this.options.topology().self, ...this.found]
      : this.found;
  }

  answered(peer: PeerId, number: number): void {
    const sign = this.signs.get(peer);
    if (sign?.number === number) sign.tookMs ??= this.options.clock.elapsed() - sign.askedMs;
  }

  linkDown(peer: PeerId): void {
    this.signs.delete(peer);
  }

  tick(_: number, elapsedMs: number): void {
    const { transport, topology, loads } = this.options;
    loads.tick();
    const isLate = elapsedMs - this.tickedMs > LATE_TICK_MS;
    this.tickedMs = elapsedMs;
    const waits = new Map<PeerId, number>();
    for (const peer of topology().peers)
      if (transport.isUp(peer)) waits.set(peer, this.waitOf(peer, elapsedMs));
    if (!isLate && this.health.tick(waits, elapsedMs)) this.find([...waits.keys()]);
    this.lookAtDisk(topology(), elapsedMs);
    this.countFailingDisks(topology());
    this.lookAtLag(elapsedMs);
    this.lookAtCopies();
    this.doWithout(this.accusations(topology()), topology());
    if (topology().anySlow) this.leaveSilent(topology(), elapsedMs);
  }

  private lookAtDisk({ alone }: Topology, now: number): void {
    const { store, log, tell } = this.options;
    if (store.writeError !== null || store.failedSeq !== this.failedSeq)
      this.diskWellFromMs = now + DISK_REST_MS;
    this.failedSeq = store.failedSeq;
    const isFailing = !alone && now < this.diskWellFromMs;
    if (isFailing === this.isDiskFailing) return;
    this.isDiskFailing = isFailing;
    if (isFailing) log.warn({}, 'the disk refuses writes: other replicas coordinate in place of this node');
    else log.info({}, 'the disk takes writes again: this node coordinates its slots');
    tell();
  }

  private countFailingDisks(topology: Topology): void {
    const failing = topology.peers.filter(
      (peer) => topology.alive[peer] === 1 && this.options.factsOf(peer)?.diskFails,
    );
    topology.failingDisks = failing.length + Number(this.isDiskFailing);
  }

  /** This node's disk is far slower than those of its peers. They cannot tell, since a leader answers their probes. */
  diskLags(): void {
    const { store, clock, log, tell } = this.options;
    if (this.lag !== null) return;
    this.lag = { committedSeq: store.committedSeq, untilMs: clock.elapsed() + DISK_REST_MS };
    log.warn(
      {},
      'the disk is much slower than those of other replicas: they coordinate in place of this node',
    );
    tell();
  }

  private lookAtLag(now: number): void {
    const { store, tell } = this.options;
    if (this.lag === null) return;
    if (!store.idle && store.committedSeq === this.lag.committedSeq) this.lag.untilMs = now + DISK_REST_MS;
    if (now < this.lag.untilMs) return;
    this.lag = null;
    tell();
  }

  private lookAtCopies(): void {
    const { node, log, tell } = this.options;
    if (node.replica.bases.copies.isBehind() === this.isCopying) return;
    this.isCopying = !this.isCopying;
    if (this.isCopying)
      log.info({}, 'a large collection is being copied: other replicas coordinate meanwhile');
    tell();
  }

  /** What runs on a slow peer that does not even answer goes on elsewhere, or is in doubt, as if the peer were down; unless nobody else can do it. */
  private leaveSilent({ slow, firstLive }: Topology, now: number): void {
    const silentMs = Math.max(SILENT_MS, SILENT_HEARTBEATS * this.options.heartbeatMs);
    for (const [peer, { askedMs, tookMs }] of this.signs)
      if (slow[peer] === 1 && tookMs === undefined && now - askedMs >= silentMs && !firstLive.includes(peer))
        this.options.node.calls.peerDown(peer);
  }

  /** How long what was asked of the peer has waited for its answer, ms; 0: nothing does. */
  private waitOf(peer: PeerId, now: number): number {
    const { node, registers } = this.options;
    const { reads, groups } = node.coordinator;
    return Math.max(
      this.signMs(peer, now),
      reads.waitsFor(peer),
      groups.waitsFor(peer),
      registers().waitsFor(peer),
    );
  }

  /** How long the last sign took, or has been waited for; and asks for the next. */
  private signMs(peer: PeerId, now: number): number {
    const sign = this.signs.get(peer);
    const { ask, node, topology, requests } = this.options;
    if (sign !== undefined && sign.tookMs === undefined) {
      if (now - sign.repeatedMs >= REPEAT_MS) {
        sign.repeatedMs = now;
        ask(peer, sign.number);
      }
      return now - sign.askedMs;
    }
    const { isWorried } = this.health;
    if (!isWorried && !this.health.isSlow(peer) && !node.calls.isServedBy(peer)) this.signs.delete(peer);
    else if (sign === undefined || now - sign.askedMs >= ASK_SHARE_MS * topology().peers.length) {
      const number = requests.next();
      this.signs.set(peer, { number, askedMs: now, repeatedMs: now });
      ask(peer, number);
    }
    return sign?.tookMs ?? 0;
  }

  private find(peers: readonly PeerId[]): void {
    const { log, tell, topology } = this.options;
    const before = this.found;
    this.found = peers.filter((peer) => this.health.isSlow(peer));
    const told = (peer: PeerId): object => ({ address: topology().members[peer].name });
    for (const peer of this.found)
      if (!before.includes(peer))
        log.warn(told(peer), 'member is slow: others are asked before it until it has been well for a while');
    for (const peer of before) if (!this.found.includes(peer)) log.info(told(peer), 'member is slow no more');
    tell();
  }

  /** Tells the topology who is slow. What was asked of those who are news others are asked as well. */
  private doWithout(accusations: Accusations, topology: Topology): void {
    const { coordinator, calls, forwarder } = this.options.node;
    const members = slowestOf(accusations);
    const isUnable = (member: PeerId): boolean => accusations.get(member)?.includes(member) === true;
    const news = [...members].filter((member) => topology.slow[member] === 0 && member !== topology.self);
    if (!topology.setSlow(members, [...members].filter(isUnable))) return;
    forwarder.changed();
    for (const member of news) {
      coordinator.reads.peerSlow(member);
      calls.peerSlow(member);
    }
  }

  private accusations(topology: Topology): Accusations {
    const { factsOf } = this.options;
    const accusations = new Map<PeerId, readonly PeerId[]>();
    if (this.named.length > 0) accusations.set(topology.self, this.named);
    for (const peer of topology.peers) {
      // Who is not there has no say.
      const names = topology.alive[peer] === 1 ? (factsOf(peer)?.slow ?? []) : [];
      if (names.length === 0) continue;
      const accused = names.map((name) => topology.numberOf(name)).filter((member) => member !== undefined);
      accusations.set(peer, accused);
    }
    return accusations;
  }
}

/**
 * Whom to do without, by what each member says of the others. Whom most find slow is slow, and its own word counts for nothing: a wire that loses
 * packets makes it find others slow. Where two accuse each other it is the wire between them, and both are done without: a third reaches both.
 */
export function slowestOf(accusations: Accusations): Set<PeerId> {
  const slow = new Set<PeerId>();
  for (;;) {
    const votes = new Map<PeerId, number>();
    for (const [by, accused] of accusations)
      if (!slow.has(by))
        for (const member of accused) if (!slow.has(member)) votes.set(member, (votes.get(member) ?? 0) + 1);
    if (votes.size === 0) return slow;
    const most = Math.max(...votes.values());
    for (const [member, count] of votes) if (count === most) slow.add(member);
  }
}
