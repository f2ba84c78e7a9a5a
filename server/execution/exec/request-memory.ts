// Estimates the memory that a request needs for its arguments. The figures are measured peaks on the node
// that needs the most.

import { Refusal } from '../../protocol/resp/index.js';
import { hasPeers, type ServerContext } from '../../services/call/index.js';
import type { ClientState, RequestSize } from '../../services/client/index.js';
import type { CommandRow } from '../../services/table/index.js';
import { heapRoomBytes, memoryLimitOf, requestBytes } from '../../settings/config/index.js';

/**
 * Bytes of memory per key, per element or score, and per byte sent. They cover the copies in the record, the
 * log, RocksDB and messages. In a cluster they also cover the requests that other nodes send meanwhile.
 */
const ON_ONE_NODE = { key: 650, element: 300, byte: 6 };
const IN_A_CLUSTER = { key: 1500, element: 500, byte: 13 };

/**
 * Bytes of memory per argument that is only held or passed on. `KEYLESS_BYTE` is the memory per byte of a
 * command without keys.
 */
const HELD_ARGUMENT = 100;
const KEYLESS_BYTE = 3;

/**
 * The first `bytes` of a request cost `copies` extra copies, which are no longer used but not yet freed.
 * Beyond that size the garbage collector frees such copies.
 */
const GARBAGE = { bytes: 16 << 20, copies: 4 };

/**
 * Memory per byte of a string that is stored in chunks. Such a string is briefly in memory twice, and may use
 * all of `memory-limit` above 256 MB.
 */
const CHUNKED_BYTE = 4 / 3;
/**
 * For each command that can store its value in chunks, the index of the value argument. This does not apply
 * inside transactions.
 */
const CHUNKED_AT = new Map(Object.entries({ set: 2, setnx: 2, setex: 3, psetex: 3 }));

/**
 * This many arguments of each command (typically its name, one key and one value) are charged only for their
 * bytes, with no overhead per argument.
 */
const FREE_ARGUMENTS = 3;

/** The size of a command, or of the commands of a transaction, and the memory that they need. */
export class RequestMemory implements RequestSize {
  private count = 0;
  private bytes = 0;
  private chunkedBytes = 0;
  /**
   * Bytes of memory for objects, which are in the Node.js heap. `copies` is for copies of the data, which
   * mostly are not.
   */
  private objects = 0;
  private copies = 0;

  /** `isQueued` is true to measure a transaction, and false to measure a single command. */
  constructor(
    private readonly server: ServerContext,
    private readonly isQueued: boolean,
  ) {}

  get needed(): number {
    return Math.ceil(this.objects + this.copies + this.garbageBytes * GARBAGE.copies);
  }

  get fits(): boolean {
    const { values } = this.server.settings;
    return this.needed <= requestBytes(values) && this.objects <= heapRoomBytes(values);
  }

  get refusal(): string {
    const { server, needed } = this;
    const { values } = server.settings;
    const what = this.isQueued ? 'transaction' : 'command';
    const bound =
      needed > requestBytes(values)
        ? limitText(server)
        : `the heap of Node.js (--max-old-space-size) has only ${heapRoomBytes(values)} bytes for it`;
    return new Refusal(
      `ERR this ${what} of ${this.bytes} bytes in ${this.count} arguments needs about ${needed} bytes of memory, and ${bound}: send less at once`,
    ).message;
  }

  add(row: CommandRow, argv: readonly string[]): this {
    let bytes = 0;
    for (const { length } of argv) bytes += length;
    const at = this.chunkedAt(row);
    this.addSizes(row, argv.length, bytes, at === undefined ? 0 : (argv[at]?.length ?? 0));
    // Charge for the keys of a multi-key command. If its key range is counted from the end of the arguments,
    // as in MGET, `argumentPrice` has already done so.
    if (row.hasKeys && !row.oneKey && row.spec.keys.last >= 0)
      this.objects += row.keysOf(argv, 0).length * this.prices.key;
    return this;
  }

  /**
   * Returns a copy of this estimate with one more command, of which only the size is known. All bytes of a
   * SET count as its value.
   */
  with(row: CommandRow | undefined, count: number, bytes: number): RequestMemory {
    const sum = Object.assign(new RequestMemory(this.server, this.isQueued), this);
    sum.addSizes(row, count, bytes, this.chunkedAt(row) === undefined ? 0 : bytes);
    return sum;
  }

  bytesLeft(row: CommandRow | undefined, count: number): number {
    const empty = this.with(row, count, 0);
    if (!empty.fits) return -1;
    const left = requestBytes(this.server.settings.values) - empty.needed;
    if (this.chunkedAt(row) !== undefined) return left / CHUNKED_BYTE;
    const price = this.bytePrice(row);
    const allGarbage = (GARBAGE.bytes - this.garbageBytes) * GARBAGE.copies;
    return Math.max(left / (price + GARBAGE.copies), (left - allGarbage) / price);
  }

  private addSizes(row: CommandRow | undefined, count: number, bytes: number, chunked: number): void {
    this.count += count;
    this.bytes += bytes;
    this.chunkedBytes += chunked;
    if (this.isQueued) this.objects += this.prices.key;
    this.objects += Math.max(0, count - FREE_ARGUMENTS) * this.argumentPrice(row);
    this.copies += (bytes - chunked) * this.bytePrice(row) + chunked * CHUNKED_BYTE;
  }

  private get garbageBytes(): number {
    return Math.min(this.bytes - this.chunkedBytes, GARBAGE.bytes);
  }

  private get prices(): typeof ON_ONE_NODE {
    return hasPeers(this.server) ? IN_A_CLUSTER : ON_ONE_NODE;
  }

  private argumentPrice(row: CommandRow | undefined): number {
    if (row === undefined || !carriesKeys(row)) return HELD_ARGUMENT;
    if (!this.isQueued && hasPeers(this.server) && isCutAsNeeded(row)) return HELD_ARGUMENT;
    const { last, step } = row.spec.keys;
    return last < 0 ? this.prices.key / step : this.prices.element;
  }

  private bytePrice(row: CommandRow | undefined): number {
    return row !== undefined && carriesKeys(row) ? this.prices.byte : KEYLESS_BYTE;
  }

  private chunkedAt(row: CommandRow | undefined): number | undefined {
    return this.isQueued || row === undefined ? undefined : CHUNKED_AT.get(row.spec.name);
  }
}

/** Whether the command may have keys, either itself or through a subcommand or the command inside KV.AT. */
function carriesKeys({ hasKeys, subcommands, spec }: CommandRow): boolean {
  return hasKeys || subcommands.length > 0 || spec.name === 'kv.at';
}

/** In a cluster these commands run in pieces if they do not fit into one step. */
function isCutAsNeeded({ spec }: CommandRow): boolean {
  return spec.fanout !== undefined || ['mget', 'exists', 'touch'].includes(spec.name);
}

/**
 * Whether the client's requests are accepted however much memory `RequestMemory` estimates for them. Commands
 * that come from a loaded file or from `ringkv import --follow` cannot be sent in smaller parts.
 */
export function takesAnySize({ isLoader, followRun }: ClientState): boolean {
  return isLoader || followRun !== 0;
}

/** The part of an error message that says how much memory `memory-limit` leaves for one request. */
export function limitText({ settings: { values } }: ServerContext): string {
  return `memory-limit ${memoryLimitOf(values)} leaves ${requestBytes(values)} for one request`;
}
