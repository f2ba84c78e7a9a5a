/** The part of a session that `ReadTurns` uses. */
export interface Starter {
  /** Starts as many of the session's commands as may start. */
  pump(): void;
  /** Schedules the session's replies to be written at the end of the turn. */
  wake(): void;
}

/**
 * Limits the keys that the reads of one kind have in progress. A request does not show how long its values
 * are, so only their number can bound their memory. The last read may exceed the limit.
 */
export class ReadTurns {
  private keys = 0;
  /** The keys in progress of each session that has any. */
  private readonly keysOf = new Map<Starter, number>();
  /** The sessions that wait, in the order of their turns. */
  private readonly waiting = new Set<Starter>();
  private current: Starter | null = null;

  constructor(
    private readonly hasRoom: (keysUnderWay: number) => boolean,
    /**
     * A session that has a read in progress starts no other while this many keys are in progress, not
     * counting each session's first. Slow pipelined reads thus leave room for other clients.
     */
    private readonly mostFurtherKeys = Number.POSITIVE_INFINITY,
  ) {}

  get isHolding(): boolean {
    return this.waiting.size > 0;
  }

  /**
   * Whether the session may start a read. If not, it has to wait. `hasWaited` means that its turn has come
   * in another queue, so that it need not go to the end of this one.
   */
  admits(session: Starter, hasWaited: boolean): boolean {
    // Such a session needs no place in the queue, because it asks again when one of its reads ends.
    if (this.keys - this.keysOf.size >= this.mostFurtherKeys && this.keysOf.has(session)) return false;
    const hasTurn = this.waiting.size === 0 || session === this.current || hasWaited;
    if (hasTurn && this.hasRoom(this.keys)) return true;
    this.waiting.add(session);
    return false;
  }

  began(session: Starter, keys: number): void {
    this.keysOf.set(session, (this.keysOf.get(session) ?? 0) + keys);
    this.keys += keys;
  }

  ended(session: Starter, keys: number): void {
    const left = this.keysOf.get(session)! - keys;
    if (left > 0) this.keysOf.set(session, left);
    else this.keysOf.delete(session);
    this.keys -= keys;
  }

  forget(session: Starter): void {
    this.waiting.delete(session);
  }

  /** Lets the waiting sessions start reads in turn while there is room. */
  letIn(): void {
    // A session that has to wait again is added to the end of the set, and has its next turn in a later call.
    for (let left = this.waiting.size; left > 0 && this.hasRoom(this.keys); left--) {
      const [session] = this.waiting;
      if (session === undefined) break;
      this.waiting.delete(session);
      this.current = session;
      session.pump();
      session.wake();
    }
    this.current = null;
  }
}
