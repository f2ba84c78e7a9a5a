import { jsonRow, metaKey } from '../../storage/records/index.js';
import { isSlew, type Slew } from '../../storage/values/index.js';
import type { NodeContext, NodePart } from '../node-part.js';
import { ClusterLevel } from '../ring/index.js';
import { type FrameReader, Message, type PeerId } from '../rpc/index.js';
import type { HybridClock } from '../versions/index.js';

export const SLEW_ROW = metaKey('slew');

/** A slew that has not ended is sent again at this interval, in ms, since its message is not confirmed. */
const RESEND_MS = 1000;

/**
 * Begins the slews of the hybrid clocks, and shares them with all members.
 *
 * Promise: once the wall clocks agree, no stored timestamp is refused for being ahead of them, and every new
 * one is higher. Only a node whose wall clock a majority has confirmed begins a slew, and only for what it
 * has stored. So a clock drags nobody along while it is ahead.
 */
export class ClockSlews implements NodePart {
  readonly rests = true;
  readonly messages = [Message.Slew];
  /** A joining node needs the slew before it gets any record. */
  readonly beforeRing = true;
  private resendAt = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly hlc: HybridClock,
    private readonly maxDriftMs: () => number,
    private readonly hasRing: () => boolean,
  ) {}

  /** Begins a slew above all of this node's readings, unless they are absurd or a member is too old. */
  begin(nowMs: number): void {
    if (this.context.topology().clusterLevel < ClusterLevel.Slews) return;
    // The slowest clock that still counts as right must be past the start too.
    const slew = this.hlc.timeScale.slewFrom(this.hlc.highest, Math.floor(nowMs - this.maxDriftMs()));
    if (slew !== undefined) this.adopt(slew);
  }

  sendFirst(peer: PeerId): void {
    const { slew } = this.hlc.timeScale;
    const out = slew && this.context.transport.writer(peer, true);
    if (slew === undefined || out === undefined) return;
    out.begin();
    out.u8(Message.Slew);
    out.f64(slew.from);
    out.f64(slew.until);
    out.end();
  }

  tick(nowMs: number, elapsedMs: number): void {
    if (elapsedMs < this.resendAt) return;
    this.resendAt = elapsedMs + RESEND_MS;
    if (this.isSlewing(nowMs)) this.tellAll();
  }

  onMessage(_type: number, _peer: PeerId, body: FrameReader): boolean {
    const slew = { from: body.f64(), until: body.f64() };
    if (!body.finished || !isSlew(slew)) return false;
    this.adopt(slew);
    return true;
  }

  private isSlewing(nowMs: number): boolean {
    return nowMs < (this.hlc.timeScale.slew?.until ?? 0);
  }

  private adopt(slew: Slew): void {
    const { store, clock, log } = this.context;
    const { timeScale } = this.hlc;
    const now = clock.now();
    const before = timeScale.hybridMs(now);
    if (!timeScale.adopt(slew)) return;
    // The row needs no sync. If it is lost, a peer tells the slew again, or the stored records begin a new
    // one.
    store.putRow(SLEW_ROW, jsonRow(slew));
    // A connection keeps its order, so each peer has the slew before this node's next timestamp.
    this.tellAll();
    // Members that begin a slew at the same time differ by little, and one warning is enough.
    const aheadByMs = timeScale.hybridMs(now) - now;
    if (now + aheadByMs - before > this.maxDriftMs())
      log.warn(
        { aheadByMs },
        'stored writes have timestamps from a clock that was ahead, or the clocks were set back; writes go on, but a key that got its expiry from a clock that was ahead lives that much longer: check time synchronisation',
      );
  }

  private tellAll(): void {
    if (this.hasRing()) for (const peer of this.context.topology().peers) this.sendFirst(peer);
  }
}
