/** What a failed request has done, in the words of its error line. Clients and peers know these words: frozen. */
export const Effect = {
  NotApplied: 'the write was not applied',
  InDoubt: 'the write may have been applied',
  /** The same two, behind a reason that names the write. */
  ItNotApplied: 'it was not applied',
  ItInDoubt: 'it may have been applied',
  NothingApplied: 'nothing was applied',
  Untouched: 'nothing was read or written',
  NothingRead: 'nothing was read',
} as const;
export type Effect = (typeof Effect)[keyof typeof Effect];

const ANY_EFFECT = new RegExp(Object.values(Effect).join('|'), 'g');

const isCertain = (effect: Effect): boolean => effect !== Effect.InDoubt && effect !== Effect.ItInDoubt;
const isOfWrite = (effect: Effect): boolean => effect !== Effect.Untouched && effect !== Effect.NothingRead;

/** Why a request has failed, and what it has done. It becomes a `line` for a client or a peer. */
export class Failure {
  /** Each effect stands between two texts. A command's own error has none, and a line that quotes another may have several. */
  private constructor(
    private readonly texts: readonly string[],
    private readonly effects: readonly Effect[],
  ) {}

  /** `reason` begins with the error code. */
  static of(reason: string, effect?: Effect): Failure {
    return effect === undefined ? new Failure([reason], []) : new Failure([`${reason}; `, ''], [effect]);
  }

  /** Reads an error line without its `-`: of a peer, a script, a command or the store. */
  static parse(line: string): Failure {
    return new Failure(line.split(ANY_EFFECT), (line.match(ANY_EFFECT) ?? []) as Effect[]);
  }

  /** undefined: the reply is no error, or is in chunks. */
  static inReply(reply: string | readonly unknown[]): Failure | undefined {
    return typeof reply === 'string' && reply[0] === '-' ? Failure.parse(reply.slice(1, -2)) : undefined;
  }

  /** Such as `NOQUORUM`. */
  get code(): string {
    return this.texts[0].split(' ', 1)[0];
  }

  /** The code and the cause, without any effect. */
  get reason(): string {
    return this.texts[0].replace(/; $/, '');
  }

  /** Without the `-`. */
  get line(): string {
    return this.texts.map((text, i) => text + (this.effects[i] ?? '')).join('');
  }

  /** Whether the cluster has turned a write away, so that it may be tried again. */
  get isNotApplied(): boolean {
    return this.effects.includes(Effect.NotApplied) || this.effects.includes(Effect.ItNotApplied);
  }

  /** Replicas did not answer in time. They may answer another try. */
  get lacksQuorum(): boolean {
    return this.code === 'NOQUORUM';
  }

  /** Whether a command has thrown a `Refusal`, here or on another node. */
  get isRefusal(): boolean {
    return this.effects.at(-1) === Effect.NothingApplied && this.texts.at(-1) === '';
  }

  get isInDoubt(): boolean {
    return !this.effects.every(isCertain);
  }

  /** The line of a failed read, for a script that ends with it and states an effect of its own. */
  get reasonOfRead(): string {
    const { texts, effects, line } = this;
    const isLast =
      effects.at(-1) === Effect.NothingRead && texts.at(-1) === '' && texts.at(-2)!.endsWith('; ');
    return isLast ? line.slice(0, -`; ${Effect.NothingRead}`.length) : line;
  }

  /** The failure as a read is told it: a read changes nothing. */
  ofRead(): Failure {
    return this.withEffect(isOfWrite, Effect.NothingRead);
  }

  /** The effect of a write's last try says nothing about the tries before it. */
  doubted(): Failure {
    return this.withEffect(isCertain, Effect.InDoubt);
  }

  /** The effect of one piece of a long command says nothing about the other pieces. */
  doubtedInPart(): Failure {
    return this.withEffect(isCertain, Effect.ItInDoubt, 'a part of ');
  }

  private withEffect(isReplaced: (effect: Effect) => boolean, effect: Effect, lead = ''): Failure {
    const { texts, effects } = this;
    const at = effects.findIndex(isReplaced);
    return at < 0 ? this : new Failure(texts.with(at, texts[at] + lead), effects.with(at, effect));
  }
}
