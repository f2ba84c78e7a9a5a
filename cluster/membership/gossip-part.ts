import { type NodeContext, type NodePart, TICK_MS } from '../context/index.js';
import type { Topology } from '../ring/index.js';
import { type FrameReader, PEER_STARTUP_WARNING_GRACE_MS, type PeerId, type PeerRpc } from '../rpc/index.js';
import type { ClockDriftGuard } from './clock-guard.js';
import { Gossip } from './gossip.js';
import { GOSSIP_MESSAGES, type MemberNameLookup, readGossip, writeGossip } from './gossip-codec.js';
import type { GossipMessage } from './gossip-messages.js';
import {
  type CrossSlotUse,
  FULL_DISK_STATES,
  type GossipedMemberInfo,
  type GossipedSentinelInfo,
  type LongScriptPriorityClaim,
  type MemberLiveness,
  type MemberRingChangeProgress,
  type MemberView,
  type SstFileCopyProgress,
} from './member-view.js';
import type { BusyPeerDetector } from './peer-loads.js';
import { GossipRoundTripTimes } from './round-trips.js';
import { LongScriptPriorityClaims } from './script-claims.js';
import type { SlowMembers } from './slow-members.js';

/** The most suspects that a member gossips. A member that names so many may suspect any other too. */
const MAX_SUSPECTS = 4;

export interface GossipNodeComponentOptions extends NodeContext {
  readonly facts: () => GossipedMemberInfo;
  readonly clocks: ClockDriftGuard;
  readonly heartbeatMs: number;
  readonly phiThreshold: () => number;
  readonly gossipInterval: () => number;
  readonly slowMembers: () => Pick<SlowMembers, 'answered' | 'heard' | 'hasDiskTrouble'>;
  readonly loads: BusyPeerDetector;
  readonly node: {
    /** Called when requests can be sent to the peer (`usable` is true), and when they no longer can. */
    setUsable(peer: PeerId, usable: boolean): void;
    readonly calls: Pick<PeerRpc, 'answered'>;
  };
}

/** Connects gossip and the failure detector to the node's messages, ticks and log. */
export class GossipNodeComponent implements NodePart, MemberNameLookup {
  readonly messages = GOSSIP_MESSAGES;
  readonly scriptClaims: LongScriptPriorityClaims;
  readonly roundTrips = new GossipRoundTripTimes();
  private gossip: Gossip | undefined;
  /** The names of the ring's members and of this node, indexed by member number. */
  private names: (string | undefined)[] = [];
  private readonly byName = new Map<string, PeerId>();
  /**
   * Caches each member's latest gossiped facts with their parsed form, which is needed several times a
   * second.
   */
  private readonly factsRead: { text: string; facts: GossipedMemberInfo | undefined }[] = [];
  /**
   * When this process started, in Unix ms. It is the initial gossip generation, by which peers tell this
   * process's state from that of earlier ones.
   */
  private readonly bornAt: number;
  /** The members that have been up since this process started. */
  private readonly met = new Set<PeerId>();
  /** The last result of `brokenLinks`. */
  private broken: readonly PeerId[] = [];
  private isResting = false;
  /** The gossip table's checksum at the last `needsTicks`. */
  private knownSum = 0;

  constructor(private readonly options: GossipNodeComponentOptions) {
    this.bornAt = options.clock.now();
    this.scriptClaims = new LongScriptPriorityClaims(
      options,
      this,
      () => options.slowMembers().hasDiskTrouble,
    );
  }

  nameOf(member: PeerId): string {
    return this.names[member]!;
  }

  memberOf(name: string): PeerId | undefined {
    return this.byName.get(name);
  }

  /** Returns whether this node considers the named member up, suspect or down. An unknown name is suspect. */
  stateOf(name: string): MemberLiveness {
    const member = this.byName.get(name);
    return member === undefined ? 'suspect' : this.gossip!.stateOf(member);
  }

  /**
   * Returns this node's view of every known node, in the ring or not, indexed by member number. The list is
   * empty until the cluster has formed.
   */
  views(): MemberView[] {
    const { gossip } = this;
    if (gossip === undefined) return [];
    const { clocks, topology } = this.options;
    const { self, members, peers } = topology();
    return Array.from(members, ({ name }, member) => {
      const { generation, version } = gossip.table.digest(member);
      return {
        state: gossip.stateOf(member),
        phi: gossip.detector.phiOf(member),
        generation,
        version,
        facts: this.factsOf(member),
        clockOffBy: member === self ? clocks.ownOffBy(peers.length) : clocks.offBy(name),
      };
    });
  }

  /**
   * Returns the facts that the member gossips about itself, or undefined if none have arrived or they cannot
   * be parsed.
   */
  factsOf(member: PeerId): GossipedMemberInfo | undefined {
    if (this.gossip === undefined) return undefined;
    const text = this.gossip.table.factsOf(member);
    let known = this.factsRead[member];
    if (known?.text !== text) {
      known = { text, facts: parseFacts(text) };
      this.factsRead[member] = known;
    }
    return known.facts;
  }

  /**
   * Returns the members with which this member has a broken link: both run, and each suspects the other. One
   * side's word is not enough, because a dead member is a suspect too for a moment.
   */
  cutFrom(member: PeerId): PeerId[] {
    const suspectsOf = (one: PeerId): PeerId[] =>
      this.factsOf(one)?.suspects?.flatMap((name) => this.memberOf(name) ?? []) ?? [];
    return suspectsOf(member).filter((other) => {
      const theirs = suspectsOf(other);
      return theirs.length === MAX_SUSPECTS || theirs.includes(member);
    });
  }

  /**
   * Returns the members with which this node has a broken link. A link stays broken while this node suspects
   * the member: if many links are cut, the member may take this node for down for a moment, and not name it.
   */
  brokenLinks(): readonly PeerId[] {
    const still = this.broken.filter((peer) => this.names[peer] && this.gossip!.stateOf(peer) === 'suspect');
    this.broken = [...new Set([...still, ...this.cutFrom(this.options.topology().self)])];
    return this.broken;
  }

  probe(peer: PeerId, number: number): void {
    this.gossip?.probe(peer, number);
  }

  /** Gossips this node's current facts to all members at once, without waiting for the next round. */
  spread(): void {
    this.gossip!.table.declare(this.ownFacts());
    this.gossip!.spread();
  }

  formed(): void {
    const { topology, random, transport, phiThreshold, gossipInterval, heartbeatMs, node } = this.options;
    const { members, self } = topology();
    this.gossip = new Gossip(
      {
        self,
        name: members[self].name,
        generation: this.bornAt,
        facts: this.ownFacts(),
        tickMs: TICK_MS,
        heartbeatMs,
        threshold: phiThreshold,
        interval: gossipInterval,
        random,
        requests: this.options.requests,
      },
      {
        send: (peer, message) => this.send(peer, message),
        signs: (peer) => transport.signsOf(peer),
        usable: (peer, is) => {
          this.tell(peer, is);
          node.setUsable(peer, is);
        },
        sign: (peer, number) => this.options.slowMembers().answered(peer, number),
        heldDown: (peer) => this.tellDown(peer),
        clock: (peer, theirs, askedAt) => this.checkClock(peer, theirs, askedAt),
      },
    );
    this.ringChanged(topology());
  }

  ringChanged({ members, self, inRing }: Topology): void {
    this.names = Array.from(members, ({ name }, member) =>
      inRing[member] === 1 || member === self ? name : undefined,
    );
    this.byName.clear();
    this.names.forEach((name, member) => {
      if (name !== undefined) this.byName.set(name, member);
    });
    this.gossip!.setMembers(this.names);
  }

  linkUp(peer: PeerId): void {
    this.gossip?.linkUp(peer, this.options.clock.now());
  }

  linkDown(peer: PeerId): void {
    this.gossip?.linkDown(peer);
    this.roundTrips.forget(peer);
  }

  tick(now: number, elapsedMs: number): void {
    this.scriptClaims.tick(elapsedMs);
    if (!this.isResting || this.gossip!.isRoundDue) this.gossip!.table.declare(this.ownFacts());
    this.gossip!.tick(now);
  }

  skippedTick(): void {
    this.gossip!.skippedTick();
  }

  needsTicks(): boolean {
    const { table, detector } = this.gossip!;
    const hasNews = table.sumA !== this.knownSum;
    this.knownSum = table.sumA;
    return hasNews || !detector.isCalm;
  }

  restChanged(isResting: boolean): void {
    this.isResting = isResting;
  }

  onMessage(type: number, peer: PeerId, body: FrameReader): boolean {
    const message = readGossip(type, body, this);
    if (message === 'garbled') return false;
    if (message?.kind === 'probe-answer' && message.load !== undefined)
      this.options.loads.heard(peer, message.load);
    const { sumA } = this.gossip!.table;
    if (message !== null) this.gossip!.receive(peer, message, this.options.clock.now());
    if (this.gossip!.table.sumA !== sumA) this.options.slowMembers().heard();
    return true;
  }

  private checkClock(peer: PeerId, theirs: number, askedAt: number): void {
    const { clocks, transport, node, clock } = this.options;
    const tookMs = clock.now() - askedAt;
    // Ignore a negative round trip, which means that the clock was set back. Using it would make the peer's
    // next calls look younger than they are.
    if (tookMs >= 0) node.calls.answered(peer, tookMs);
    this.roundTrips.answered(peer, askedAt, clock.elapsed(), tookMs);
    const objection = clocks.measured(this.nameOf(peer), theirs, askedAt);
    if (objection !== null) transport.drop(peer, objection);
  }

  private send(peer: PeerId, message: GossipMessage): boolean {
    const { transport, loads, clock } = this.options;
    const out = transport.writer(peer);
    if (message.kind === 'syn') this.roundTrips.sent(peer, message.clock, clock.elapsed());
    const tellsLoad = message.kind === 'probe-answer';
    return out !== undefined && writeGossip(out, tellsLoad ? { ...message, load: loads.own } : message, this);
  }

  private ownFacts(): string {
    const suspects = [...this.byName.keys()]
      .filter((name) => this.stateOf(name) === 'suspect')
      .slice(0, MAX_SUSPECTS);
    const claim = this.scriptClaims.own;
    const own = this.options.facts();
    const facts = {
      ...own,
      // Without this field, members of 0.36.0 to 0.41.0 show cluster clients a master in place of a replica.
      servesAsReplica: own.clusterClientPort !== undefined || undefined,
      scriptClaim: claim && { group: claim.register, round: claim.round },
      ...(suspects.length > 0 && { suspects }),
    };
    return Buffer.from(JSON.stringify(facts)).latin1Slice();
  }

  private tell(peer: PeerId, usable: boolean): void {
    const { log, transport } = this.options;
    if (usable) this.met.add(peer);
    if (usable) log.info(this.told(peer), 'member is up');
    else if (transport.isUp(peer))
      log.warn(
        this.told(peer),
        'member is suspect: it is connected, but sends nothing or does not receive from this node; if this lasts, check its load and the network',
      );
  }

  private tellDown(peer: PeerId): void {
    const { log, clock } = this.options;
    if (!this.met.has(peer) && clock.now() - this.bornAt < PEER_STARTUP_WARNING_GRACE_MS)
      log.info(this.told(peer), 'member is not up yet');
    else
      log.warn(
        this.told(peer),
        'member is down: neither this node nor the members that it asked can reach it; check its process and its network',
      );
  }

  private told(peer: PeerId): { address: string; phi: number } {
    return { address: this.nameOf(peer), phi: Math.round(this.gossip!.detector.phiOf(peer) * 10) / 10 };
  }
}

function parseFacts(text: string): GossipedMemberInfo | undefined {
  try {
    const said = JSON.parse(Buffer.from(text, 'latin1').toString());
    const { id, address, ring, filling, policies, release, slow, diskFails, crossSlot } = said;
    const facts = {
      ...{ id: String(id), address: String(address), filling: filling === true },
      ...(typeof policies === 'string' && { policies }),
      ...(typeof release === 'string' && { release }),
      ...(diskFails === true && { diskFails }),
      ...(said.recountFailed === true && { recountFailed: true }),
      ...(FULL_DISK_STATES.includes(said.diskFill) && { diskFill: said.diskFill }),
      ...(Number.isInteger(said.diskFreeBytes) && { diskFreeBytes: said.diskFreeBytes }),
      ...(said.hasLargeWork === true && { hasLargeWork: true }),
      ...(said.scriptClaim && { scriptClaim: claimOf(said.scriptClaim) }),
      ...(Number.isInteger(said.tlsPort) && { tlsPort: said.tlsPort }),
      ...(Number.isInteger(said.clusterClientPort) && { clusterClientPort: said.clusterClientPort }),
      ...(said.copy && { copy: copyOf(said.copy) }),
      ...(said.sentinel && { sentinel: sentinelOf(said.sentinel) }),
      ...(Array.isArray(slow) && { slow: slow.map(String) }),
      ...(Array.isArray(said.stalled) && { stalled: said.stalled.map(String) }),
      ...(Array.isArray(said.suspects) && { suspects: said.suspects.map(String) }),
      ...(Array.isArray(crossSlot) && { crossSlot: crossSlot.map(useOf) }),
    };
    return ring === undefined ? facts : { ...facts, ring: progressOf(ring) };
  } catch {
    return undefined;
  }
}

function copyOf({ bytes, total, secondsLeft }: Record<string, unknown>): SstFileCopyProgress {
  return { bytes: Number(bytes), total: Number(total), secondsLeft: Number(secondsLeft) };
}

/** In gossip, the key of the register's number is `group`. It is frozen. */
function claimOf({ group, round }: Record<string, unknown>): LongScriptPriorityClaim {
  return { register: Number(group), round: Number(round) };
}

function sentinelOf({ port, since, isUsed }: Record<string, unknown>): GossipedSentinelInfo {
  return { port: Number(port), since: Number(since), isUsed: isUsed === true };
}

function useOf({ command, keys, prefix }: Record<string, unknown>): CrossSlotUse {
  return { command: String(command), keys: String(keys), prefix: String(prefix) };
}

function progressOf({
  epoch,
  done,
  left,
  total,
  bytes,
  wasIdle,
}: Record<string, unknown>): MemberRingChangeProgress {
  return {
    epoch: Number(epoch),
    done: done === true,
    left: Number(left),
    total: Number(total),
    bytes: Number(bytes),
    ...(wasIdle === true && { wasIdle }),
  };
}
