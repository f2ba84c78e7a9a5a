import type { RespConnection } from '../harness/connection.js';
import { parseReply, type Reply } from '../harness/replies.js';

export type Command = readonly string[];

/** What a client knows of a command that it has sent: it was applied, it was not, or nobody can tell. */
export type Fate = 'done' | 'refused' | 'unknown';

export interface Outcome {
  readonly fate: Fate;
  /** Of a command that was done. An error that Redis would give too is a reply like any other. */
  readonly reply: Reply;
}

/** Is told of every command that failed, and knows whether it may. */
export interface Referee {
  answered(): void;
  failed(what: string): void;
  /** A connection ended with a command under way. */
  lost(what: string): Fate;
}

/** See "What errors say" in docs/clients.md. */
const NOT_APPLIED = /^-(OVERLOADED|CLUSTERDOWN|LOADING) |^-.*(was not applied|nothing was)/;
const IN_DOUBT = /^-(NOQUORUM|UNBLOCKED|MISCONF) /;

/** What a reply in RESP says of its command. */
export function fateOf(reply: string): Fate {
  return NOT_APPLIED.test(reply) ? 'refused' : IN_DOUBT.test(reply) ? 'unknown' : 'done';
}

/** A connection to one node, which gives each command's fate in place of an error. */
export class Session {
  /** A command of it has failed: it may be in the middle of a transaction, and is not used again. */
  isSpoiled = false;
  private isAbandoned = false;

  constructor(
    readonly address: string,
    readonly connection: RespConnection,
    private readonly referee: Referee,
  ) {}

  async send(...command: string[]): Promise<Outcome> {
    const text = await this.connection.command(...command).catch(() => null);
    const what = `${command.join(' ').slice(0, 80)} at ${this.address}`;
    if (text === null) {
      this.isSpoiled = true;
      return { fate: this.isAbandoned ? 'unknown' : this.referee.lost(what), reply: null };
    }
    const fate = fateOf(text);
    if (fate === 'done') this.referee.answered();
    else {
      this.isSpoiled = true;
      this.referee.failed(`${what}: ${text.trim()}`);
    }
    return { fate, reply: parseReply(text) };
  }

  /** The outcome of `EXEC`. */
  async transaction(commands: readonly Command[]): Promise<Outcome> {
    const outcomes = await Promise.all([['MULTI'], ...commands, ['EXEC']].map((one) => this.send(...one)));
    return outcomes.at(-1)!;
  }

  /** For checks, at a time when nothing may fail. */
  async read(commands: readonly Command[]): Promise<Reply[]> {
    return (await this.connection.pipeline(commands)).map(parseReply);
  }

  /** Gives up what is under way. */
  abandon(): void {
    this.isAbandoned = true;
    this.connection.close();
  }
}
