import type { Random } from '../environment.js';
import { grown, type PeerId, type RequestNumbers, sample } from '../rpc/index.js';
import { PhiDetector } from './phi-detector.js';

/**
 * Indirect probes of a silent peer start at this phi (level of suspicion), so that their answers have arrived
 * by the time the peer becomes suspect.
 */
const ASK_PHI = 1;
/** Within one beat, phi cannot rise from `ASK_PHI` to this. */
const BEAT_PHI = 4;
/** Maximum number of members that are asked to probe an unreachable peer (SWIM's k). */
const ASKED = 3;
/** How long an indirect probe waits for answers before the peer can be declared down, in ms. */
const ANSWER_MS = 500;
/** The minimum time between two indirect probes of the same peer, in ms. */
const ASK_AGAIN_MS = 1000;
/**
 * If no other member can be asked to probe it, a peer is declared down after it has been unusable for this
 * many ms.
 */
const ALONE_MS = 10_000;
/**
 * A new member is not probed indirectly for this long, because it may not have connected to all members yet.
 */
const NEWCOMER_MS = 3000;
/** A silent peer is used again after it has been heard in this many separate ticks. */
const SIGNS_OF_RETURN = 2;

/** The callbacks through which the failure detector observes peers, sends probes and reports its verdicts. */
export interface DetectorEffects {
  /**
   * Returns a counter that rises whenever anything arrives from the peer. It may restart with a new
   * connection.
   */
  signs(peer: PeerId): number;
  /** Called when the peer becomes usable for requests, or stops being usable. */
  usable(peer: PeerId, is: boolean): void;
  /** Called when a connected peer falls silent or is heard again, so that the peer can be told. */
  hearing(peer: PeerId): void;
  /** Sends the peer a direct probe, which asks for a sign of life. */
  probe(peer: PeerId, number: number): void;
  /** Asks `helper` to probe `target`. */
  askFor(helper: PeerId, target: PeerId, number: number): void;
  /** Declares the peer down, because an indirect probe found no member that hears it. */
  down(peer: PeerId): void;
  isDown(peer: PeerId): boolean;
}

/**
 * A probe of a silent or disconnected peer through other members. It is not a `PeerCall`, because several
 * members answer it, some twice, and silence is a result too.
 */
interface IndirectProbe {
  readonly number: number;
  readonly peer: PeerId;
  readonly askedAt: number;
  readonly asked: number;
  heard: boolean;
  unheard: number;
}

/**
 * Decides which peers this node can use. A peer is usable while it is connected and the two nodes hear each
 * other.
 * - A lost connection makes a peer unusable at once. Silence does so by phi accrual (Hayashibara 2004), after
 *   about a second.
 * - A peer that reports that it cannot hear this node (a one-way cut) gets no requests, since it would not
 *   receive them.
 * - A peer is declared *down* only if other members cannot hear it either (SWIM's indirect probes).
 *
 * Time is counted in this node's own ticks (Lifeguard, Dadgar et al. 2018). So a node that was paused, or was
 * too busy to tick, does not blame its peers for the gap.
 */
export class FailureDetector {
  private readonly phi: PhiDetector;
  /** The detector's clock in ms. It advances only with ticks, so it excludes this node's own pauses. */
  private awake = 0;
  /** Indexed by peer: 1 if the peer is a member that the detector monitors. */
  private watched = new Uint8Array();
  private connected = new Uint8Array();
  private silent = new Uint8Array();
  /** Indexed by peer: 1 if the peer reports that it cannot hear this node. */
  private deaf = new Uint8Array();
  private used = new Uint8Array();
  /** Indexed by peer: when it last became unusable, or when monitoring began, on the detector's clock. */
  private lostAt = new Float64Array();
  /** Indexed by peer: the time before which it is not probed indirectly. */
  private sparedUntil = new Float64Array();
  private signCounts = new Float64Array();
  private returning = new Uint8Array();
  private readonly indirectProbes = new Map<PeerId, IndirectProbe>();
  private readonly byNumber = new Map<number, IndirectProbe>();

  constructor(
    private readonly options: {
      /** Time between two ticks, in ms. */
      readonly tickMs: number;
      /** Interval at which an idle connected peer sends heartbeats, in ms. */
      readonly heartbeatMs: number;
      readonly threshold: () => number;
      readonly random: Random;
      readonly requests: RequestNumbers;
    },
    private readonly effects: DetectorEffects,
  ) {
    this.phi = new PhiDetector(options.heartbeatMs);
  }

  /** Starts to monitor a new member. If it is already connected, the caller must call `linkUp` next. */
  watch(peer: PeerId): void {
    this.makeRoom(peer + 1);
    this.watched[peer] = 1;
    this.lostAt[peer] = this.awake;
    // Members known at startup get no grace period, because the node has already tried to reach them.
    this.sparedUntil[peer] = this.awake === 0 ? 0 : this.awake + NEWCOMER_MS;
  }

  /** Stops monitoring a peer that has left the ring, without reporting it as unusable. */
  unwatch(peer: PeerId): void {
    this.watched[peer] = 0;
    this.connected[peer] = 0;
    this.used[peer] = 0;
    this.silent[peer] = 0;
    this.deaf[peer] = 0;
    this.returning[peer] = 0;
    const indirect = this.indirectProbes.get(peer);
    if (indirect !== undefined) this.close(indirect);
  }

  private makeRoom(peers: number): void {
    this.phi.grow(peers);
    this.watched = grown(this.watched, peers);
    this.connected = grown(this.connected, peers);
    this.silent = grown(this.silent, peers);
    this.deaf = grown(this.deaf, peers);
    this.used = grown(this.used, peers);
    this.lostAt = grown(this.lostAt, peers);
    this.sparedUntil = grown(this.sparedUntil, peers);
    this.signCounts = grown(this.signCounts, peers);
    this.returning = grown(this.returning, peers);
  }

  isUsable(peer: PeerId): boolean {
    return this.used[peer] === 1;
  }

  /** Whether the peer is connected and messages arrive from it. It may still be unable to hear this node. */
  hears(peer: PeerId): boolean {
    return this.connected[peer] === 1 && this.silent[peer] === 0;
  }

  /** Whether the peer is connected but has fallen silent. */
  missesSigns(peer: PeerId): boolean {
    return this.connected[peer] === 1 && this.silent[peer] === 1;
  }

  phiOf(peer: PeerId): number {
    return this.watched[peer] === 1 ? this.phi.phi(peer, this.awake) : 0;
  }

  /** Returns the peers that this node can send requests to, in no particular order. */
  usablePeers(): PeerId[] {
    const list: PeerId[] = [];
    for (let peer = 0; peer < this.used.length; peer++) if (this.used[peer] === 1) list.push(peer);
    return list;
  }

  unusablePeers(): PeerId[] {
    const list: PeerId[] = [];
    for (let peer = 0; peer < this.watched.length; peer++)
      if (this.watched[peer] === 1 && this.used[peer] === 0) list.push(peer);
    return list;
  }

  /** Marks the peer as connected. The handshake has just shown that the connection works both ways. */
  linkUp(peer: PeerId): void {
    if (this.watched[peer] !== 1) return;
    this.phi.greet(peer, this.awake);
    this.connected[peer] = 1;
    this.silent[peer] = 0;
    this.deaf[peer] = 0;
    this.signCounts[peer] = this.effects.signs(peer);
    this.judge(peer);
  }

  linkDown(peer: PeerId): void {
    if (this.watched[peer] !== 1) return;
    this.connected[peer] = 0;
    this.judge(peer);
    this.probeIndirectly(peer);
  }

  /** Records the peer's report of whether it can hear this node. */
  heardBy(peer: PeerId, hears: boolean): void {
    this.deaf[peer] = hears ? 0 : 1;
    this.judge(peer);
  }

  /**
   * Records an answer to a probe. `heard` means that the probed peer responded, directly or through another
   * member. Returns false if the number belongs to no open probe of this detector.
   */
  answered(number: number, heard: boolean): boolean {
    const indirect = this.byNumber.get(number);
    if (indirect === undefined) return false;
    if (heard) indirect.heard = true;
    else indirect.unheard++;
    return true;
  }

  /**
   * Whether this node hears the peer, and has heard it too recently to suspect it. If not, a member that asks
   * for an indirect probe of the peer gets a negative answer.
   */
  vouchesFor(peer: PeerId): boolean {
    return this.hears(peer) && this.phiOf(peer) < ASK_PHI;
  }

  /** Whether every member is usable, and none can become suspect before the next beat. */
  get isCalm(): boolean {
    const { watched, used } = this;
    for (let peer = 0; peer < watched.length; peer++)
      if (watched[peer] === 1 && (used[peer] === 0 || !this.vouchesFor(peer))) return false;
    return this.options.threshold() >= BEAT_PHI;
  }

  /** Advances the detector's clock and checks all peers. Call it once every `tickMs`. */
  tick(ms = this.options.tickMs): void {
    this.awake += ms;
    const threshold = this.options.threshold();
    for (let peer = 0; peer < this.watched.length; peer++) {
      if (this.watched[peer] === 0) continue;
      if (this.connected[peer] === 0) this.probeIndirectly(peer);
      else this.listen(peer, threshold);
    }
  }

  private listen(peer: PeerId, threshold: number): void {
    const signs = this.effects.signs(peer);
    if (signs !== this.signCounts[peer]) {
      this.signCounts[peer] = signs;
      this.phi.heard(peer, this.awake);
      if (this.silent[peer] === 1 && ++this.returning[peer] >= SIGNS_OF_RETURN) this.setSilent(peer, 0);
      return;
    }
    if (this.phi.silence(peer, this.awake) <= this.phi.normalSilenceMs) return;
    const phi = this.phi.phi(peer, this.awake);
    if (phi < ASK_PHI) return;
    if (phi >= threshold) {
      this.returning[peer] = 0;
      if (this.silent[peer] === 0) this.setSilent(peer, 1);
    }
    this.probeIndirectly(peer);
  }

  private setSilent(peer: PeerId, silent: 0 | 1): void {
    this.silent[peer] = silent;
    this.effects.hearing(peer);
    this.judge(peer);
  }

  private judge(peer: PeerId): void {
    const usable = this.hears(peer) && this.deaf[peer] === 0;
    if (usable === (this.used[peer] === 1)) return;
    this.used[peer] = usable ? 1 : 0;
    if (!usable) this.lostAt[peer] = this.awake;
    this.effects.usable(peer, usable);
  }

  /**
   * Starts or repeats an indirect probe of the peer if one is due, or declares the peer down if the answers
   * to the running probe justify that.
   */
  private probeIndirectly(peer: PeerId): void {
    if (this.effects.isDown(peer) || this.awake < this.sparedUntil[peer]) return;
    const indirect = this.indirectProbes.get(peer);
    if (indirect === undefined) {
      this.ask(peer);
      return;
    }
    const waited = this.awake - indirect.askedAt;
    if (waited >= ANSWER_MS && !indirect.heard && !this.hears(peer) && this.provesDown(indirect)) {
      this.close(indirect);
      this.effects.down(peer);
    } else if (waited >= ASK_AGAIN_MS) this.ask(peer);
  }

  private provesDown({ peer, asked, unheard }: IndirectProbe): boolean {
    if (unheard > 0) return true;
    // If members were asked and none answered, this node may be the one that is cut off, so it accuses no
    // peer.
    return asked === 0 && this.awake - this.lostAt[peer] >= ALONE_MS;
  }

  private ask(peer: PeerId): void {
    const old = this.indirectProbes.get(peer);
    if (old !== undefined) this.close(old);
    const helpers = sample(
      this.usablePeers().filter((one) => one !== peer),
      ASKED,
      this.options.random,
    );
    const number = this.options.requests.next();
    const askedAt = this.awake;
    const indirect = { number, peer, askedAt, asked: helpers.length, heard: false, unheard: 0 };
    this.indirectProbes.set(peer, indirect);
    this.byNumber.set(number, indirect);
    if (this.connected[peer] === 1) this.effects.probe(peer, number);
    for (const helper of helpers) this.effects.askFor(helper, peer, number);
  }

  private close({ peer, number }: IndirectProbe): void {
    this.indirectProbes.delete(peer);
    this.byNumber.delete(number);
  }
}
