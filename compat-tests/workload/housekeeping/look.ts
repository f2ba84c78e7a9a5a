import type { RespConnection } from '../../harness/connection.js';
import { parseReply, type Reply } from '../../harness/replies.js';

export type Command = readonly string[];

/** The commands of one pipeline, or the elements of one command. More are sent in several. */
export const BATCH = 1000;

/** A connection beside the library's, which builds piles and sees what the library has really done. */
export class Look {
  constructor(private readonly connection: RespConnection) {}

  async ask(...command: string[]): Promise<Reply> {
    return (await this.all([command]))[0];
  }

  /** Rejects at the first error reply. */
  async all(commands: readonly Command[]): Promise<Reply[]> {
    const replies: Reply[] = [];
    for (let from = 0; from < commands.length; from += BATCH) {
      for (const reply of await this.connection.pipeline(commands.slice(from, from + BATCH))) {
        if (reply.startsWith('-'))
          throw new Error(`${commands[replies.length][0]}: ${reply.slice(1).trim()}`);
        replies.push(parseReply(reply));
      }
    }
    return replies;
  }

  /** Appends elements to a command that takes any number of them, such as `ZADD key`. */
  async fill(command: Command, elements: readonly (string | Command)[]): Promise<void> {
    for (let from = 0; from < elements.length; from += BATCH)
      await this.ask(...command, ...elements.slice(from, from + BATCH).flat());
  }

  /** Reads several lists and sorted sets at one moment. */
  async ranges(commands: readonly Command[]): Promise<string[][]> {
    return (await this.all([['MULTI'], ...commands, ['EXEC']])).at(-1) as string[][];
  }

  close(): void {
    this.connection.close();
  }
}
