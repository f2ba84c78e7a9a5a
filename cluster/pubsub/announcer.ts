import { Message, type PeerId, type Transport } from '../rpc/index.js';
import type { Kind, Listeners } from './listeners.js';

/** A message is closed when it is longer, in bytes, or names so many. */
const MAX_MESSAGE_BYTES = 64 * 1024;
const MAX_MESSAGE_NAMES = 10_000;
/** While so much is queued for a peer the rest waits for the next tick. */
const MAX_QUEUED_BYTES = 1024 * 1024;
/** What a usable peer has not confirmed for so long it is told again, ms. */
const AGAIN_AFTER_MS = 1000;

/** What a peer knows of the listeners here. */
interface Told {
  /** Changed since it was last told, as kind and name. */
  readonly due: Map<string, readonly [kind: Kind, name: string]>;
  /** Messages sent to it, and the number of the one that the next continues; 0: none, it begins anew. */
  count: number;
  before: number;
  /** A message has to go even if it names nothing. */
  owed: boolean;
  /** The last change that everything up to it was sent, and confirmed; 0: there is more to come. */
  sent: number;
  heard: number;
  /** When it was last sent something, by `Clock.elapsed`. */
  sentAt: number;
}

interface Waiter {
  readonly change: number;
  readonly deadline: number;
  readonly done: () => void;
}

export interface AnnouncerOptions {
  /** `flush` has to be called at the end of this turn, before the frames leave. */
  readonly plan: () => void;
  readonly elapsed: () => number;
  /** How long a new subscriber waits for the peers to confirm its subscription, ms. */
  readonly patience: () => number;
  /** See `Progress.cutoff`: a busy peer is waited for beyond `patience`. */
  readonly cutoff: () => number;
  /** Whether the peer may be asked things: nobody waits for others. */
  readonly isUsable: (peer: PeerId) => boolean;
}

/**
 * Tells the peers who listens here. It sends how many there are of what has changed, not the changes: so it may be sent again, and what
 * changes twice in one turn is sent once.
 */
export class Announcer {
  private readonly peers = new Map<PeerId, Told>();
  private change = 1;
  private waiters: Waiter[] = [];

  constructor(
    private readonly own: Listeners,
    private readonly transport: Transport,
    private readonly options: AnnouncerOptions,
  ) {}

  changed(kind: Kind, name: string): void {
    this.change++;
    if (this.peers.size === 0) return;
    for (const { due } of this.peers.values()) due.set(`${kind}${name}`, [kind, name]);
    this.options.plan();
  }

  /** Calls back when every usable peer knows who listens here by now: what it publishes from then on comes here. */
  whenHeard(done: () => void): void {
    const waiter = { change: this.change, deadline: this.options.elapsed() + this.options.patience(), done };
    if (this.isOver(waiter)) done();
    else this.waiters.push(waiter);
  }

  /** The end of a turn. */
  flush(): void {
    for (const [peer, told] of this.peers) this.tell(peer, told);
  }

  get hasUntold(): boolean {
    return [...this.peers.values()].some(({ owed, due }) => owed || due.size > 0);
  }

  linkUp(peer: PeerId): void {
    const told = { due: new Map(), count: 0, before: 0, owed: true, sent: 0, heard: 0, sentAt: 0 };
    this.peers.set(peer, told);
    this.beginAgain(told);
  }

  linkDown(peer: PeerId): void {
    this.peers.delete(peer);
    this.look();
  }

  heard(peer: PeerId, change: number): void {
    const told = this.peers.get(peer);
    if (told === undefined || change > told.sent) return;
    told.heard = Math.max(told.heard, change);
    this.look();
  }

  tick(elapsedMs: number): void {
    for (const [peer, told] of this.peers) {
      const isLate = told.heard < told.sent && elapsedMs - told.sentAt > AGAIN_AFTER_MS;
      if (isLate && this.options.isUsable(peer)) this.beginAgain(told);
      this.tell(peer, told);
    }
    this.look();
  }

  private beginAgain(told: Told): void {
    told.before = 0;
    told.sent = 0;
    told.owed = true;
    for (const one of this.own) told.due.set(one.join(''), one);
    this.options.plan();
  }

  private tell(peer: PeerId, told: Told): void {
    while (told.owed || told.due.size > 0) {
      const out =
        this.transport.queuedBytes(peer) > MAX_QUEUED_BYTES ? undefined : this.transport.writer(peer);
      if (out === undefined) return;
      const names = takeSome(told.due);
      if (told.due.size === 0) told.sent = this.change;
      told.sentAt = this.options.elapsed();
      out.begin();
      out.u8(Message.Listeners);
      out.u32(++told.count);
      out.u32(told.before);
      out.f64(told.sent);
      out.u16(names.length);
      for (const [kind, name] of names) {
        out.u8(kind);
        out.u32(this.own.of(kind, name));
        out.latin1(name);
      }
      // A name that is longer than a message may be stays unknown to it.
      told.owed = !out.end();
      if (!told.owed) told.before = told.count;
    }
  }

  private look(): void {
    if (this.waiters.length === 0) return;
    const over = this.waiters.filter((waiter) => this.isOver(waiter));
    if (over.length === 0) return;
    this.waiters = this.waiters.filter((waiter) => !over.includes(waiter));
    for (const { done } of over) done();
  }

  private isOver({ change, deadline }: Waiter): boolean {
    if (deadline <= this.options.cutoff()) return true;
    for (const [peer, { heard }] of this.peers)
      if (heard < change && this.options.isUsable(peer)) return false;
    return true;
  }
}

function takeSome<T extends readonly [Kind, string]>(due: Map<string, T>): T[] {
  const names: T[] = [];
  let bytes = 0;
  for (const [key, one] of due) {
    bytes += key.length;
    if (names.length > 0 && (bytes > MAX_MESSAGE_BYTES || names.length === MAX_MESSAGE_NAMES)) break;
    due.delete(key);
    names.push(one);
  }
  return names;
}
