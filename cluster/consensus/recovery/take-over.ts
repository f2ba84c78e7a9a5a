import { SLOTS } from '../../../storage/values/index.js';
import type { NodeContext } from '../../node-part.js';
import { ifReadable } from '../../replication/index.js';
import type { Acceptor } from '../acceptor/acceptor.js';
import { sendAsk, type Told } from './vote-recovery-wire.js';

/** An unanswered question is asked again after so long, ms. */
const ASK_AGAIN_MS = 1000;

export interface TakeOverWorld extends NodeContext {
  readonly acceptor: () => Acceptor;
}

/**
 * Takes over what one other replica remembers of the registers of common slots: its promises, and the proposals it holds. Part by part; what the
 * disk does not take is asked for again.
 */
export class TakeOver {
  private from = 0;
  /** Of the present question; 0: it is yet to be asked. */
  private request = 0;
  private askedMs = Number.NEGATIVE_INFINITY;
  /** What the proposals of an answer build on is being fetched. */
  private isFetching = false;
  /** The peer has all its memory, by its last word. */
  isWhole = false;

  constructor(
    private readonly world: TakeOverWorld,
    readonly peer: number,
    /** The slots that are of interest. */
    private readonly wants: (slot: number) => boolean = () => true,
  ) {}

  /** Everything is on this node's disk, synced. */
  get complete(): boolean {
    return this.from === SLOTS;
  }

  tick(now: number): void {
    if (this.complete || this.isFetching || now - this.askedMs < ASK_AGAIN_MS) return;
    // It may be the answer that takes so long.
    if (this.request === 0 || !this.world.transport.isHeldUp(this.peer)) this.ask(now);
  }

  /** Whether this is the answer that is waited for. */
  hears({ request, next, whole }: Told): boolean {
    if (request !== this.request || next <= this.from) return false;
    this.isWhole = whole;
    return true;
  }

  /** What was asked before is void: the connection is another, or it was too early. */
  askAnew(): void {
    this.request = 0;
    this.askedMs = Number.NEGATIVE_INFINITY;
  }

  take(told: Told): void {
    if (this.isFetching) return;
    this.isFetching = true;
    const { store, acceptor } = this.world;
    const { failedSeq } = store;
    const changes = told.slots
      .filter(({ slot }) => this.wants(slot))
      .flatMap(({ slot, promised, changes }) => changes.map((one) => ({ slot, promised, one })));
    const next = (): void => {
      const change = changes.shift();
      if (change === undefined) {
        this.isFetching = false;
        return store.failedSeq === failedSeq ? this.takeRest(told) : undefined;
      }
      const { slot, promised, one } = change;
      acceptor().bases.obtain(this.peer, slot, one, (proposal) => {
        const seq = proposal && ifReadable(() => acceptor().adopt(slot, promised, [proposal]));
        // The peer is asked again, and may have put the proposal away by then.
        if (seq === undefined) this.isFetching = false;
        else store.whenOver(seq, next);
      });
    };
    next();
  }

  private takeRest({ slots, next }: Told): void {
    let seq = 0;
    for (const { slot, promised, proposals } of slots)
      if (this.wants(slot)) seq = this.world.acceptor().adopt(slot, promised, proposals);
    const taken = (error: Error | null): void => {
      if (error !== null || next <= this.from) return;
      this.from = next;
      this.askAnew();
    };
    if (seq === 0) taken(null);
    else this.world.store.whenOver(seq, taken);
  }

  /** What is asked again keeps its number: the answer to the first time may be on its way. */
  ask(now: number): void {
    const { transport, requests } = this.world;
    if (this.request === 0) this.request = requests.next();
    if (sendAsk(transport, this.peer, this.request, this.from)) this.askedMs = now;
  }
}
