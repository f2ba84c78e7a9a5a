import type { ClientState } from '../client/index.js';

export const REPLICATION_ID_DIGITS = 40;

/** What commands and INFO use of the replicas that follow by PSYNC (`server/execution/psync`). */
export interface ReplicaCalls {
  /**
   * Serves PSYNC to a client that has `offset` bytes of the stream `id`. `done` gets an error line, or
   * nothing once the connection has become a replica's and the reply is sent.
   */
  follow(client: ClientState, id: string, offset: number, done: (failure?: string) => void): void;
  acknowledge(client: ClientState, offset: number): void;
  /** Must be called when a client's connection has closed. */
  forget(client: ClientState): void;
  /** Gives the stream's position behind all acknowledged writes. It has no `id` if there is no stream. */
  offset(done: (place: { failure?: string; id?: string; offset?: number }) => void): void;
  /** Answers the query of a peer to which a replica is connected. */
  answer(question: string, reply: (answer: string) => void): void;
  /** The fields for the replication section of INFO. */
  figures(): Readonly<Record<string, string | number>>;
}
