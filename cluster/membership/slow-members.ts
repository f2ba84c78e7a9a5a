import { type NodeContext, type NodePart, TICK_MS } from '../context/index.js';
import type { Topology } from '../ring/index.js';
import type { Forwarder, PeerId, PeerRpc } from '../rpc/index.js';
import { DISK_REST_MS, FailingDisks, type FailingDisksOptions } from './failing-disks.js';
import type { GossipedMemberInfo } from './member-view.js';
import { MIN_SIGNIFICANT_PEER_DELAY_MS, SlowPeerDetector } from './peer-health.js';
import type { BusyPeerDetector } from './peer-loads.js';

/**
 * If a tick comes more than this many ms after the previous one, this node itself was stalled, so the delays
 * of peers are not counted.
 */
const LATE_TICK_MS = 1.5 * TICK_MS;
/**
 * The minimum time between two new probes of the same peer is this many ms times the number of peers. That
 * limits a node to about 500 new probes a second.
 */
const ASK_SHARE_MS = 2;
/**
 * The same, for each peer beyond two, if the peer answers promptly and is probed only for comparison.
 * Otherwise one late node would make all pairs of nodes exchange probes at every tick.
 */
const COMPARE_SHARE_MS = 50;
/** An unanswered probe is repeated after this many ms. */
const REPEAT_MS = 1000;
/**
 * If a slow peer leaves a probe unanswered for this many ms, this node stops waiting for the calls that it
 * has sent there, even if their outcome stays unknown. `abandonSilentPeers` has the exceptions.
 */
const SILENT_MS = 700;
/**
 * Calls to a slow peer that has stopped answering are given up after this many heartbeat intervals, if that
 * is longer than `SILENT_MS`. Operators lengthen the interval to tolerate silent nodes.
 */
const SILENT_HEARTBEATS = 3.5;
/** Maximum number of slow members that a node names in its gossip, to keep the gossip short. */
const MAX_NAMED = 16;
/** A node whose disk has not ended a read for this many ms names itself as slow. */
const STALLED_READ_MS = 2000;

/**
 * A disk is slow once it has delayed rounds in this many ticks. Each other tick takes `DELAY_FORGIVEN` off
 * the count, so rare delays never add up.
 */
const DELAYED_TICKS = 7;
const DELAY_FORGIVEN = 0.1;

/** For each member, the members that it finds slow. */
type Accusations = ReadonlyMap<PeerId, readonly PeerId[]>;

/** A part of the node that sends requests to peers and waits for their answers. */
interface Waiting {
  /**
   * Returns how long this part's oldest unanswered request to the peer has been waiting, in ms; 0 if there is
   * none.
   */
  waitsFor(peer: PeerId): number;
}

export interface SlowMembersOptions extends NodeContext, FailingDisksOptions {
  /** The parts of the node that send clients' requests to peers. */
  readonly node: {
    readonly coordinator: {
      readonly reads: Waiting & { peerSlow(peer: PeerId): void };
      readonly shipments: Waiting;
    };
    readonly replica: {
      readonly isProvisional?: boolean;
      readonly bases: { readonly copies: { isBehind(): boolean } };
    };
    readonly calls: Pick<PeerRpc, 'isServedBy' | 'peerSlow' | 'peerSilent' | 'peerDown'>;
    readonly forwarder: Pick<Forwarder, 'changed'>;
  };
  readonly loads: BusyPeerDetector;
  /**
   * Whether this node runs, stores or waits for a large request. That delays the leader's answers, and a new
   * leader would start a second such request, for which no node has room.
   */
  readonly hasLargeWork: () => boolean;
  /** Whether this node's disk has reached its reserve, and other replicas keep sending it new data. */
  readonly isDiskFillingUp: () => boolean;
  readonly heartbeatMs: number;
  readonly registers: () => Waiting & { stalled: ReadonlySet<PeerId> };
  /** Sends the peer a probe. Its answer goes to `SlowMembers.answered`. */
  readonly ask: (peer: PeerId, number: number) => void;
  /** Returns the live members to which this node's link is broken. */
  readonly brokenLinks: () => readonly PeerId[];
}

/**
 * A probe that measures a peer's response time. It is not a `PeerCall`, because it never times out and is
 * kept after its answer.
 */
interface Sign {
  readonly number: number;
  readonly askedMs: number;
  /** When the probe was last sent. It is repeated because a peer that is still starting ignores it. */
  repeatedMs: number;
  /** How long the answer took; undefined while it has not arrived. */
  tookMs?: number;
}

/**
 * Decides with the other members which of them are slow. All nodes use the reports of all members, so each
 * slot has one coordinator, and a slow node knows that it is slow.
 *
 * A peer is measured by the client requests that it gets anyway. The duration of a forwarded command says
 * nothing about the node, so a peer that runs commands is also probed. Once any peer is late, all are probed
 * for comparison.
 *
 * A node whose disk fails still answers at once, so it names itself as slow. So does a node that is
 * copying table files or a huge collection, where commands would wait for minutes, and one that is unfit to
 * lead shards. So does a node in Dynamo mode whose disk is about to refuse writes, because no other node
 * could finish the plain writes that it is running then.
 */
export class SlowMembers implements NodePart {
  readonly rests = true;
  private readonly health = new SlowPeerDetector(
    (peer) => this.isBusy(peer),
    (peer) => this.accused.has(peer),
    (peer) => this.isNeeded(peer),
  );
  /** The latest probe sent to each peer. */
  private readonly signs = new Map<PeerId, Sign>();
  /** The peers that this node's own measurements show to be slow. */
  private found: readonly PeerId[] = [];
  /** The leaders that keep this node waiting, and are not found slow yet. */
  private stalled: readonly PeerId[] = [];
  /** The members that other members find slow. */
  private accused: ReadonlySet<PeerId> = new Set();
  private readonly disks: FailingDisks;
  /** Gossiped, because a third node sees nothing of a large read but the leader's late answers. */
  private hasLargeWork = false;
  private isCopying = false;
  private isUnfit = false;
  private isShortOfRoom = false;
  private standsBack = false;
  /**
   * Set while this node's disk counts as slow because it delayed a round or a read. `batches` counts the
   * writes that had finished by then. `untilMs` is when this state ends, and is put off while the disk
   * is stuck on the next commit.
   */
  private lag: { readonly batches: number; untilMs: number } | null = null;
  private isDiskDelaying = false;
  private delayedTicks = 0;
  private tickedMs = 0;
  private isResting = false;

  constructor(private readonly options: SlowMembersOptions) {
    this.disks = new FailingDisks(options);
  }

  /** What this node gossips. `slow` has up to `MAX_NAMED` members, possibly including this one. */
  get facts(): Pick<GossipedMemberInfo, 'diskFails' | 'recountFailed' | 'hasLargeWork' | 'slow' | 'stalled'> {
    const namesOf = (peers: readonly PeerId[]): string[] | undefined =>
      peers.length > 0
        ? peers.slice(0, MAX_NAMED).map((peer) => this.options.topology().members[peer].name)
        : undefined;
    return {
      diskFails: this.disks.refusesWrites || undefined,
      recountFailed: this.disks.hasRecountFailed || undefined,
      hasLargeWork: this.hasLargeWork || undefined,
      slow: namesOf(this.named),
      stalled: namesOf(this.stalled),
    };
  }

  get hasDiskTrouble(): boolean {
    return this.disks.refusesWrites || this.disks.hasRecountFailed || this.lag !== null;
  }

  private get named(): readonly PeerId[] {
    const declines = this.isCopying || this.isUnfit || this.isShortOfRoom || this.standsBack;
    return this.hasDiskTrouble || declines || this.options.node.replica.isProvisional
      ? [this.options.topology().self, ...this.found]
      : this.found;
  }

  /** Leaves this node's leads to others, or takes them back. */
  standBack(standsBack: boolean): void {
    if (standsBack === this.standsBack) return;
    this.standsBack = standsBack;
    this.heard();
    this.options.tell();
  }

  /** Acts on the members' reports. A client may be waiting, so new ones do not wait for the next tick. */
  heard(): void {
    const topology = this.options.topology();
    this.options.registers().stalled = new Set([
      ...this.stalled,
      ...topology.peers.flatMap((peer) => this.reportOf(peer, 'stalled', topology)),
    ]);
    this.avoidSlowMembers(this.accusations(topology), topology);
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
    this.checkLargeWork();
    const isLate = elapsedMs - this.tickedMs > LATE_TICK_MS;
    this.tickedMs = elapsedMs;
    const waits = new Map<PeerId, number>();
    for (const peer of topology().peers)
      if (transport.isUp(peer)) waits.set(peer, this.waitOf(peer, elapsedMs));
    if (!isLate && this.health.tick(waits, elapsedMs)) this.find([...waits.keys()]);
    this.checkStalls([...waits.keys()], elapsedMs);
    this.disks.tick(elapsedMs);
    this.checkRoom(topology());
    this.checkLag(elapsedMs);
    this.checkCopies();
    if (topology().shards > 1 || this.isUnfit) this.checkFitness(topology());
    this.heard();
    if (topology().anySlow) this.abandonSilentPeers(topology(), elapsedMs);
  }

  needsTicks(): boolean {
    const { topology, hasLargeWork } = this.options;
    return topology().anySlow || this.named.length + this.stalled.length > 0 || hasLargeWork();
  }

  restChanged(isResting: boolean): void {
    this.isResting = isResting;
  }

  /**
   * Reports a stalled peer long before it is found slow. Its read lease has then run out by the time that
   * another node takes over.
   */
  private checkStalls(peers: readonly PeerId[], now: number): void {
    const { topology, tell } = this.options;
    const stalled = topology().hasSteps ? peers.filter((peer) => this.health.isStalled(peer, now)) : [];
    if (stalled.join() === this.stalled.join()) return;
    this.stalled = stalled;
    tell();
  }

  private isBusy(peer: PeerId): boolean {
    const { loads, progress, factsOf } = this.options;
    const hasLargeWork = this.hasLargeWork || factsOf(peer)?.hasLargeWork === true;
    return hasLargeWork || loads.isBusy(peer) || progress.isBusy(peer);
  }

  private isNeeded(peer: PeerId): boolean {
    const topology = this.options.topology();
    const { samples, slow, firstLive } = topology;
    const isLate = (coordinator: PeerId): boolean =>
      slow[coordinator] === 1 && this.health.isLate(coordinator);
    return samples.some(({ slot }) => isLate(firstLive[slot]) && topology.replicas(slot).includes(peer));
  }

  private checkLargeWork(): void {
    if (this.options.hasLargeWork() === this.hasLargeWork) return;
    this.hasLargeWork = !this.hasLargeWork;
    this.options.tell();
  }

  private checkRoom({ hasSteps }: Topology): void {
    if ((!hasSteps && this.options.isDiskFillingUp()) === this.isShortOfRoom) return;
    this.isShortOfRoom = !this.isShortOfRoom;
    this.options.tell();
  }

  /**
   * Makes this node name itself as slow, because its disk is far slower than its peers' disks. They cannot
   * detect that, since a leader still answers their probes.
   */
  diskLags(): void {
    const { store, clock, log, tell } = this.options;
    if (this.lag !== null) return;
    this.lag = { batches: store.batches, untilMs: clock.elapsed() + DISK_REST_MS };
    log.warn(
      {},
      'the disk is much slower than those of other replicas, or has stalled: they coordinate in place of this node for a while if they can; check the disk if this repeats',
    );
    tell();
  }

  /** Called when a round has waited only for this node's disk, but not long enough for `diskLags`. */
  diskDelays(): void {
    this.isDiskDelaying = true;
  }

  private checkLag(now: number): void {
    const { store, topology, tell } = this.options;
    this.delayedTicks = Math.max(0, this.delayedTicks + (this.isDiskDelaying ? 1 : -DELAY_FORGIVEN));
    this.isDiskDelaying = false;
    if (this.delayedTicks >= DELAYED_TICKS) {
      this.delayedTicks = 0;
      this.diskLags();
    }
    const isReadStalled = store.engine.readTicks * TICK_MS >= STALLED_READ_MS;
    if (isReadStalled && !topology().alone) this.diskLags();
    if (this.lag === null) return;
    const isCommitStalled = store.isWriting && store.batches === this.lag.batches;
    if (isReadStalled || isCommitStalled) this.lag.untilMs = now + DISK_REST_MS;
    if (now < this.lag.untilMs) return;
    this.lag = null;
    tell();
  }

  private checkCopies(): void {
    const { node, log, tell } = this.options;
    if (node.replica.bases.copies.isBehind() === this.isCopying) return;
    this.isCopying = !this.isCopying;
    if (this.isCopying)
      log.info(
        {},
        'this node is fetching a large collection from another node: other replicas coordinate in its place meanwhile; no action is needed',
      );
    tell();
  }

  /**
   * Leaves the lead of shards to others while this node cannot vote, or its link to another member is broken.
   * That member would use another leader, and the two leaders would keep deposing each other. A member that a
   * third finds slow is itself the cause: its bad link would otherwise make all others stand back for it.
   */
  private checkFitness(topology: Topology): void {
    const { brokenLinks, log, tell } = this.options;
    const { voteless, self, shards } = topology;
    const isToBlame = (peer: PeerId): boolean =>
      topology.peers.some((by) => by !== peer && this.reportOf(by, 'slow', topology).includes(peer));
    const cut = brokenLinks().find((peer) => !isToBlame(peer));
    if ((shards > 1 && (cut !== undefined || voteless.has(self))) === this.isUnfit) return;
    this.isUnfit = !this.isUnfit;
    if (this.isUnfit && cut !== undefined)
      log.warn(
        { address: topology.members[cut].name },
        'this node cannot reach a member that others reach: other replicas lead in its place meanwhile; check the network between the two',
      );
    tell();
  }

  /**
   * Treats the calls to a slow peer that has stopped answering as if the peer were down: they are retried
   * elsewhere or end in doubt. A peer that still has to coordinate some slot is exempt.
   */
  private abandonSilentPeers({ slow, firstLive }: Topology, now: number): void {
    const silentMs = Math.max(SILENT_MS, SILENT_HEARTBEATS * this.options.heartbeatMs);
    const { calls } = this.options.node;
    for (const [peer, { askedMs, tookMs }] of this.signs) {
      if (slow[peer] === 0 || tookMs !== undefined || askedMs === now || firstLive.includes(peer)) continue;
      if (now - askedMs >= silentMs) calls.peerDown(peer);
      else if (calls.isServedBy(peer)) {
        calls.peerSilent(peer);
        // Check again after half a tick. A forwarded write can be given up only in a short window near the
        // end of its half second, which a whole tick could miss.
        this.options.clock.setTimer(TICK_MS / 2, () => calls.peerSilent(peer));
      }
    }
  }

  /**
   * Returns the peer's current delay in ms: the longest wait of an unanswered request, or the duration of the
   * latest probe if that is longer. Also sends a probe if one is due.
   */
  private waitOf(peer: PeerId, now: number): number {
    const { node, registers } = this.options;
    const { reads, shipments } = node.coordinator;
    return Math.max(
      this.signMs(peer, now),
      reads.waitsFor(peer),
      shipments.waitsFor(peer),
      registers().waitsFor(peer),
    );
  }

  /**
   * Returns how long the last probe of the peer took or has been waiting, in ms; 0 if there is none. Sends
   * the next probe if one is due.
   */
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
    const isWatched = this.health.isSlow(peer) || this.accused.has(peer) || node.calls.isServedBy(peer);
    const { length } = topology().peers;
    const isPrompt = !isWatched && (sign?.tookMs ?? 0) < MIN_SIGNIFICANT_PEER_DELAY_MS;
    const pauseMs = isPrompt ? COMPARE_SHARE_MS * (length - 2) : 0;
    // Stop probing an unsuspected peer while this node is idle, or no peer is late. On a slow network the
    // probes themselves are late, and would keep an idle node probing for ever.
    if (!isWatched && (this.isResting || !this.health.isAnyLate)) this.signs.delete(peer);
    else if (sign === undefined || now - sign.askedMs >= Math.max(pauseMs, ASK_SHARE_MS * length)) {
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
        log.warn(
          told(peer),
          'member is slow: other replicas are preferred until it has answered promptly for a while; if this lasts, check its load, disk and network',
        );
    for (const peer of before)
      if (!this.found.includes(peer)) log.info(told(peer), 'member is no longer slow');
    tell();
  }

  /**
   * Marks the slow members in the topology. Reads and calls that wait for a slow member are told when
   * they may find a better one.
   */
  private avoidSlowMembers(accusations: Accusations, topology: Topology): void {
    const { coordinator, calls, forwarder } = this.options.node;
    const members = slowMembersFromReports(accusations, topology.peers.length + 1);
    // Probe every accused member, so that each member reports on it. The slow member then cannot outvote its
    // first accuser by accusing others.
    this.accused = new Set(
      [...accusations].flatMap(([by, named]) => named.filter((member) => member !== by)),
    );
    const isUnable = (member: PeerId): boolean => accusations.get(member)?.includes(member) === true;
    const { slow, unable, anySlow } = topology;
    const hasRecovered = anySlow && slow.some((isSlow, member) => isSlow === 1 && !members.has(member));
    // Move requests away from members that are newly slow. If a member has recovered, do so for all slow
    // ones: they got requests while no better member was left.
    const isNews = (member: PeerId): boolean =>
      hasRecovered || slow[member] === 0 || (isUnable(member) && !unable.includes(member));
    const news = [...members].filter((member) => member !== topology.self && isNews(member));
    if (!topology.setSlow(members, [...members].filter(isUnable))) return;
    forwarder.changed();
    for (const member of news) {
      coordinator.reads.peerSlow(member);
      calls.peerSlow(member);
    }
  }

  private accusations(topology: Topology): Accusations {
    const accusations = new Map<PeerId, readonly PeerId[]>();
    if (this.named.length > 0) accusations.set(topology.self, this.named);
    for (const peer of topology.peers) {
      const accused = this.reportOf(peer, 'slow', topology);
      if (accused.length > 0) accusations.set(peer, accused);
    }
    return accusations;
  }

  /** Returns the members that the peer names. Reports of peers that this node cannot reach do not count. */
  private reportOf(peer: PeerId, fact: 'slow' | 'stalled', topology: Topology): readonly PeerId[] {
    const names = topology.alive[peer] === 1 ? (this.options.factsOf(peer)?.[fact] ?? []) : [];
    return names.map((name) => topology.numberOf(name)).filter((member) => member !== undefined);
  }
}

/**
 * Returns the members that count as slow, given each member's report. The member with the most accusations is
 * slow, and its own report is then ignored, since a lossy link makes it find others slow. If two members
 * accuse each other, the link between them is at fault: both count as slow, so that a third, which reaches
 * both, coordinates. But if no other of the `count` members is left, they are still better than one that
 * more members accuse. A member that names itself comes last anyway (`Topology.unable`).
 */
export function slowMembersFromReports(accusations: Accusations, count: number): Set<PeerId> {
  const slow = new Set<PeerId>();
  for (;;) {
    const votes = new Map<PeerId, number>();
    for (const [by, accused] of accusations)
      if (!slow.has(by))
        for (const member of accused) if (!slow.has(member)) votes.set(member, (votes.get(member) ?? 0) + 1);
    if (votes.size === 0) return slow;
    const most = Math.max(...votes.values());
    const next = [...votes.keys()].filter((member) => votes.get(member) === most);
    const isAble = (member: PeerId): boolean => accusations.get(member)?.includes(member) !== true;
    if (slow.size + next.length === count && [...slow].some(isAble) && next.every(isAble)) return slow;
    for (const member of next) slow.add(member);
  }
}
