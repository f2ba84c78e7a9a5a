import { type FrameReader, Message, type PeerId, type Transport } from '../rpc/index.js';
import type { Audience } from './audience.js';
import { readDropped } from './dropped-channels.js';

/** An unanswered question is repeated after this many ms. */
const AGAIN_AFTER_MS = 1000;

/**
 * The subscriptions that clients were promised before one peer had heard of them. That peer may have skipped
 * messages for them. It is asked once it has heard, and the clients that have missed one are disconnected.
 */
export class UnheardSubscriptions {
  private heardUpTo = 0;
  /** The changes above `after` and up to `upTo` are in doubt. The first was promised at the time `since`. */
  private doubt: { readonly after: number; readonly since: number; upTo: number; askAt: number } | undefined;

  constructor(
    private readonly peer: PeerId,
    private readonly audience: Audience,
    private readonly transport: Transport,
  ) {}

  /** Records that clients rely on the subscriptions up to this change. */
  promised(change: number, now: number): void {
    if (change <= this.heardUpTo) return;
    this.doubt ??= { after: this.heardUpTo, since: now, upTo: change, askAt: now };
    this.doubt.upTo = Math.max(this.doubt.upTo, change);
  }

  heard(change: number): void {
    this.heardUpTo = Math.max(this.heardUpTo, change);
  }

  /** Asks the peer if that is due. Unless `canAnswer`, the peer may be too old, and the doubt is given up. */
  ask(now: number, canAnswer: boolean): void {
    const { doubt } = this;
    if (doubt === undefined || this.heardUpTo < doubt.upTo || now < doubt.askAt) return;
    if (!canAnswer) {
      this.doubt = undefined;
      return;
    }
    const out = this.transport.writer(this.peer, true);
    if (out === undefined) return;
    doubt.askAt = now + AGAIN_AFTER_MS;
    out.begin();
    out.u8(Message.SkippedAsk);
    out.f64(doubt.upTo);
    out.end();
  }

  onSkipped(body: FrameReader, now: number): boolean {
    const upTo = body.f64();
    const skipped = readDropped(body, now);
    if (!body.finished) return false;
    if (this.doubt?.upTo !== upTo) return true;
    const { after, since } = this.doubt;
    this.doubt = undefined;
    for (const dropped of skipped)
      if (dropped.at >= since)
        this.audience.disconnect(
          dropped,
          ({ change, at }) => change > after && change <= upTo && at <= dropped.at,
        );
    return true;
  }
}
