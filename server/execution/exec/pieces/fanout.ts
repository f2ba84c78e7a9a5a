import { slotOf, type Topology } from '../../../../cluster/ring/index.js';
import { Failure } from '../../../../cluster/rpc/index.js';
import type { ReplyBytes } from '../../../protocol/resp/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import { Forwarded } from '../router.js';
import { LongCommand } from './long-command.js';
import { AT_ONCE } from './pieces.js';

/**
 * Runs a write of independent keys (DEL, MSET) in a cluster. Each piece is split into one part for each node
 * that coordinates some of its keys. Like any write across slots, it is not atomic.
 */
export class Fanout extends LongCommand {
  private readonly width = this.whole.row.spec.keys.step;
  /** The keys of the pieces in progress, except those of the command's last piece. */
  private readonly keys = new Set<string>();
  private hasSeveralPieces = false;

  protected override begin(ran: () => void, ended: () => void): boolean {
    const { width, at, keys } = this;
    const { argv, server } = this.whole;
    // Limit the piece by `max-pipeline`. More keys at once would queue at the replicas until the last ones
    // time out.
    let end = this.endOfPiece(Math.max(1, Math.floor(server.settings.values.maxPipeline / AT_ONCE)) * width);
    // End the piece before a key that an earlier piece is still writing, so that a repeated key is written in
    // order.
    if (keys.size > 0) for (let i = at; i < end; i += width) if (keys.has(argv[i])) end = i;
    if (end === at) return false;
    this.at = end;
    const isLast = end === argv.length;
    this.hasSeveralPieces ||= !isLast;
    if (!isLast) for (let i = at; i < end; i += width) keys.add(argv[i]);
    let left = 1;
    const partEnded = (): void => {
      if (--left > 0) return;
      if (!isLast) for (let i = at; i < end; i += width) keys.delete(argv[i]);
      ended();
    };
    const begin = (args: readonly string[]): void => {
      left++;
      this.beginPart(args, partEnded, begin);
    };
    for (const part of this.partsOf(at, end)) begin(part);
    ran();
    partEnded();
    return true;
  }

  /**
   * Splits the arguments from `start` to `end` into one command for each coordinating node, or for each key
   * during a ring change.
   */
  private partsOf(start: number, end: number): Iterable<readonly string[]> {
    const { width } = this;
    const { argv } = this.whole;
    const { topology } = this.executor.node;
    const parts = new Map<number, string[]>();
    for (let i = start; i < end; i += width) {
      const place = takesManyKeys(topology) ? topology.firstLive[slotOf(argv[i])] : -i;
      const part = parts.get(place) ?? [argv[0]];
      if (part.length === 1) parts.set(place, part);
      for (let j = 0; j < width; j++) part.push(argv[i + j]);
    }
    return parts.values();
  }

  /**
   * Starts one part. If the part has to be split into single keys, `again` is called to start each of them.
   */
  private beginPart(
    argv: readonly string[],
    ended: () => void,
    again: (argv: readonly string[]) => void,
  ): void {
    const { executor, whole, width } = this;
    const cut = (): void => {
      for (let i = 1; i < argv.length; i += width) again([argv[0], ...argv.slice(i, i + width)]);
      ended();
    };
    const part: CommandCall = executor.partOf(whole, argv, (reply) => {
      if (argv.length > 1 + width && this.mayRepeat(part, reply)) return cut();
      this.take(reply);
      ended();
    });
    // Share the long command's locks. A single node may have gained peers in mid-command, and the part must
    // not wait for its own command.
    part.hold = whole.hold;
    this.parts++;
    if (argv.length === 1 + width || executor.isStep(part)) return executor.startAdmitted(part);
    part.takeKeys(whole.row.keysOf(argv, part.db));
    part.dropHotReads();
    if (executor.node.forwarder.runsHere(part.keys.slot)) executor.coordinator.begin(part);
    else executor.node.forwarder.start(new ForwardedPart(executor, part, cut));
  }

  /**
   * Whether a part that missed its quorum is retried, key by key, so that one slow replica does not fail a
   * long command. The command must have several pieces, and the part must be unapplied or harmless to repeat.
   */
  private mayRepeat({ overwrites, row }: CommandCall, reply: ReplyBytes): boolean {
    const failure = this.hasSeveralPieces ? Failure.inReply(reply) : undefined;
    return failure?.lacksQuorum === true && ((overwrites && row.answersAlike) || failure.isNotApplied);
  }
}

/** A part of a fan-out that is forwarded to the node that coordinates its keys. */
class ForwardedPart extends Forwarded {
  constructor(
    executor: ExecHost,
    part: CommandCall,
    private readonly cut: () => void,
  ) {
    super(executor, part);
  }

  override fallsApart(topology: Topology): boolean {
    const { firstLive } = topology;
    const { keys } = this.request;
    const coordinator = firstLive[this.slot];
    const takesMany = takesManyKeys(topology);
    for (let i = 1; i < keys.count; i++) {
      if (takesMany && firstLive[keys.at(i).slot] === coordinator) continue;
      this.cut();
      return true;
    }
    return false;
  }
}

/**
 * Whether a coordinator accepts one write for keys that have different replicas. It does not during a ring
 * change, because moving slots need more replicas than other slots.
 */
function takesManyKeys({ ring }: Topology): boolean {
  return ring.phase === 'stable';
}
