// What the main thread (`rocks-thread.ts`) and RocksDB's thread (`rocks-worker.ts`) say to each other.
import type { MessagePort } from 'node:worker_threads';
import type { Packed } from './packed-buffers.js';

export const CLOSED = 'the database is closed';

/** Calls begin in the order in which they were made. Those that meet a database while it opens or closes wait for that. */
export type Call =
  | { readonly op: 'open'; readonly binary: string; readonly location: string; readonly options: object }
  | { readonly op: 'close' }
  /** Keys and values by turns; a key without a value is deleted. A probe that fails does not move the place where the log is cut. */
  | { readonly op: 'write'; readonly rows: Packed; readonly sync: boolean; readonly isProbe?: boolean }
  | { readonly op: 'get'; readonly keys: Packed }
  | { readonly op: 'properties'; readonly names: readonly string[] }
  | { readonly op: 'compact'; readonly range: Packed }
  /** Takes the snapshot. `range`: from and to. */
  | { readonly op: 'iterate'; readonly walk: number; readonly range: Packed; readonly way: Way }
  /** At least `rows` rows, unless they are `bytes` long together or the walk ends. */
  | {
      readonly op: 'step';
      readonly walk: number;
      readonly rows: number;
      readonly bytes: number;
      readonly seek: Uint8Array | null;
    }
  | { readonly op: 'end'; readonly walk: number };

/** See `Range`. */
export interface Way {
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly seeks: boolean;
  readonly aheadBytes: number;
}

export interface Request {
  /** Of its reply. Negative: the main thread blocks for it. 0: none is wanted. */
  readonly ticket: number;
  readonly database: number;
  readonly call: Call;
}

export interface Reply {
  readonly error?: string;
  /** Values, properties, or the keys and values of a step by turns. */
  readonly parts?: Packed;
  /** The walk has ended. */
  readonly finished?: boolean;
}

export type Answer = readonly [ticket: number, reply: Reply];

/** Places in `Shared.signals`. */
export const Signal = {
  /** The ticket that the main thread blocks for. */
  awaited: 0,
  /** The last such ticket that has its reply, or `GONE`. */
  answered: 1,
  /** Bytes of that reply in `Shared.room`, or `BY_PORT`. */
  length: 2,
} as const;
export const GONE = 1;
export const BY_PORT = -1;

/** For replies that the main thread blocks for. */
export interface Shared {
  readonly signals: Int32Array;
  readonly room: SharedArrayBuffer;
  /** Carries errors, and what does not fit into the room. */
  readonly port: MessagePort;
}
