import { KEY_OVERHEAD, type LiveCounts } from '../../storage/indexes/index.js';
import type { DataKey } from '../../storage/records/index.js';
import type { Version } from '../../storage/values/index.js';
import type { NodeContext, NodePart } from '../node-part.js';
import { ONLY_GROUP } from '../ring/index.js';
import { type FrameReader, Message, type PeerId } from '../rpc/index.js';
import type { ClusterSettings } from '../settings.js';
import { Candidates } from './candidates.js';
import { Evictor } from './evictor.js';
import { KeyUses } from './key-uses.js';
import { Fill, PeerBounds } from './peer-bounds.js';
import { type Policy, policyNamed } from './policy.js';
import { type DeleteHost, VictimDeletes } from './victim-deletes.js';

/** Eviction begins this far below the bound, so that writes seldom wait, and frees as much again. A share of the bound, up to these bytes. */
const MARGIN = 1 / 64;
const MAX_MARGIN_BYTES = 4 << 20;
/** Writes wait no longer for the evictor at a time, ms. Then they may add one margin. */
const MAX_HOLD_MS = 1000;
/** A node that leaves eviction to another joins in when it has been above its bound for so long, ms. */
const JOIN_IN_MS = 500;

/** The smallest `maxmemory` under which so many live bytes cause no eviction. */
export function boundFor(bytes: number): number {
  return Math.min(bytes / (1 - MARGIN), bytes + MAX_MARGIN_BYTES);
}

/**
 * Keeps this node's live bytes within `maxmemory`. README.md has the invariants.
 *
 * Promise: where no node has a bound, nothing is noted, sent or read.
 */
export class Eviction implements NodePart {
  readonly messages = [Message.Bound, Message.KeysUsed, Message.KeyRestored];
  readonly uses: KeyUses;
  readonly candidates: Candidates;
  readonly deletes: VictimDeletes;
  readonly evictor: Evictor;
  /** Writes that have waited may go on. */
  onRoom: () => void = () => {};
  /** True: no key may be evicted at present. */
  isSuspended: () => boolean = () => false;
  private readonly peers: PeerBounds;
  /** The bound that the last `look` has found; 0: none. */
  private bound = 0;
  private policy: Policy = policyNamed('noeviction');
  /** Above these bytes writes wait. It is the bound, or follows the bytes down to a bound that was set below them. */
  private ceiling = Number.POSITIVE_INFINITY;
  /** By `Clock.elapsed`; undefined: it is not above the ceiling. */
  private behindSinceMs: number | undefined;
  /** The same for the bound. */
  private overSinceMs: number | undefined;
  private hasWaiters = false;
  private isRunning = false;

  constructor(
    private readonly context: NodeContext,
    node: DeleteHost,
    private readonly counts: LiveCounts,
    private readonly settings: Pick<ClusterSettings, 'eviction' | 'cacheSize'>,
  ) {
    this.uses = new KeyUses(context, settings);
    this.peers = new PeerBounds(context);
    this.candidates = new Candidates(context, counts, this.uses, settings.cacheSize);
    this.deletes = new VictimDeletes(context, node);
    this.evictor = new Evictor(context, node.coordinator, this.candidates, this.deletes, {
      wanted: () => this.wanted(),
      policy: () => this.policy,
      samples: () => settings.eviction.maxmemorySamples,
      stepped: () => this.look(),
    });
  }

  /** What is compared with `maxmemory`. */
  get liveBytes(): number {
    return this.counts.bytes;
  }

  /** Redis would answer OOM: this node or a live peer is above its bound, and can evict nothing. */
  get isOverBound(): boolean {
    return this.peers.isFull || (this.bound > 0 && this.isFull);
  }

  /** Keys are being evicted for this node, or will be without a further write. */
  get isEvicting(): boolean {
    return this.evictor.isDeleting || this.wanted() > 0;
  }

  /** Whether a write must wait for the evictor of this node or a peer; `onRoom` follows. */
  holdsWrites(): boolean {
    if (!this.peers.isBehind && !(this.bound > 0 && this.isBehind)) return false;
    this.hasWaiters = true;
    return true;
  }

  /** To be called at the end of each turn, and when a setting has changed. */
  look(): void {
    const { maxmemory, maxmemoryPolicy } = this.settings.eviction;
    if (!this.isRunning || (maxmemory === 0 && !this.uses.isOn && this.peers.policy === undefined)) return;
    const policy = policyNamed(maxmemoryPolicy);
    if (maxmemory !== this.bound || policy !== this.policy) {
      this.ceiling = Number.POSITIVE_INFINITY;
      this.overSinceMs = undefined;
    }
    this.bound = maxmemory;
    this.policy = policy;
    this.uses.noteFor(maxmemory > 0 ? policy : this.peers.policy);
    this.counts.onLife = this.uses.isOn ? this.onLife : null;
    if (maxmemory === 0) this.candidates.reset();
    if (this.liveBytes <= maxmemory) this.overSinceMs = undefined;
    else this.overSinceMs ??= this.context.clock.elapsed();
    if (maxmemory > 0 && this.overSinceMs !== undefined) this.counts.measureIfInDoubt();
    this.evictor.goOn();
    this.moveCeiling();
    this.peers.tell(this.fill, policy, maxmemory);
    if (!this.hasWaiters || this.holdsWrites()) return;
    this.hasWaiters = false;
    this.onRoom();
  }

  formed(): void {
    this.isRunning = true;
    this.look();
  }

  stop(): void {
    this.isRunning = false;
    this.bound = 0;
  }

  ringChanged(): void {
    this.candidates.reset();
  }

  peerUp(): void {
    this.peers.repeat();
  }

  tick(_: number, elapsedMs: number): void {
    this.peers.tick(elapsedMs);
    this.uses.tellAll();
    this.look();
    // A batch may outlast the bound.
    this.evictor.goOn();
  }

  onMessage(type: number, peer: PeerId, body: FrameReader): boolean {
    if (type === Message.KeysUsed) return this.uses.onUsed(body);
    if (type === Message.KeyRestored) return this.uses.onRestored(body);
    const isSound = this.peers.onBound(peer, body);
    this.look();
    return isSound;
  }

  private readonly onLife = (key: DataKey, born: Version | undefined): void => {
    this.uses.forget(key, born);
    if (born !== undefined) this.candidates.keep(key, born.hlc);
  };

  private get margin(): number {
    return Math.min(MAX_MARGIN_BYTES, Math.floor(this.bound * MARGIN));
  }

  private get canEvict(): boolean {
    return this.candidates.countFor(this.policy) > 0 && !this.isSuspended();
  }

  private get isFull(): boolean {
    // An empty Redis uses memory too, so `maxmemory 1` refuses its first write.
    return Math.max(this.liveBytes, KEY_OVERHEAD) > this.bound && !this.canEvict;
  }

  private get isBehind(): boolean {
    return this.liveBytes > this.ceiling && !this.evictor.isStalled && this.canEvict;
  }

  private get fill(): Fill {
    if (this.bound === 0) return Fill.Unbounded;
    return this.isFull ? Fill.Full : this.isBehind ? Fill.Behind : Fill.Within;
  }

  /** The other replicas of a key see the same excess, and each of them frees its share before it sees what the others have freed. */
  private wanted(): number {
    const { bound, margin, liveBytes } = this;
    if (bound === 0 || liveBytes <= bound - margin || !this.canEvict) return 0;
    const { topology, clock } = this.context;
    const excess = liveBytes - (bound - 2 * margin);
    // Nodes that are alike would all choose the same victims, so one of them evicts.
    if (this.peers.areAlike(bound, this.policy)) {
      if (topology().coordinates(ONLY_GROUP)) return excess;
      if (this.overSinceMs === undefined || clock.elapsed() < this.overSinceMs + JOIN_IN_MS) return 0;
    }
    return excess / Math.min(topology().n, 1 + this.peers.bounded);
  }

  private moveCeiling(): void {
    const { bound, margin, liveBytes } = this;
    this.ceiling = Math.max(bound, Math.min(this.ceiling, liveBytes + margin));
    if (liveBytes <= this.ceiling) {
      this.behindSinceMs = undefined;
      return;
    }
    const now = this.context.clock.elapsed();
    this.behindSinceMs ??= now;
    if (now < this.behindSinceMs + MAX_HOLD_MS) return;
    this.behindSinceMs = undefined;
    this.ceiling = liveBytes + margin;
  }
}
