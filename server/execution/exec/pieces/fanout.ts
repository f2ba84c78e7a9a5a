import { slotOf, type Topology } from '../../../../cluster/ring/index.js';
import { Failure } from '../../../../cluster/rpc/index.js';
import type { ReplyBytes } from '../../../protocol/resp/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import { Forwarded } from '../router.js';
import { LongCommand } from './long-command.js';
import { AT_ONCE, splitKeys } from './pieces.js';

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
    this.beginParts(this.partsOf([argv[0], ...argv.slice(at, end)]), () => {
      if (!isLast) for (let i = at; i < end; i += width) keys.delete(argv[i]);
      ended();
    });
    ran();
    return true;
  }

  /** Splits a piece into one command for each coordinating node, or for each key during a ring change. */
  private partsOf(argv: readonly string[]): string[][] {
    const { topology } = this.executor.node;
    if (!takesManyKeys(topology)) return splitKeys(argv, this.width);
    return splitKeys(argv, this.width, (key) => topology.firstLive[slotOf(key)]);
  }

  /** Starts the parts, and calls `ended` once all have ended. */
  private beginParts(parts: readonly string[][], ended: () => void): void {
    let left = parts.length;
    const partEnded = (): void => {
      if (--left === 0) ended();
    };
    for (const argv of parts) this.beginPart(argv, partEnded);
  }

  private beginPart(argv: readonly string[], ended: () => void): void {
    const { executor, whole, width } = this;
    const cut = (): void => this.beginParts(splitKeys(argv, width), ended);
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
    for (let i = 1; i < keys.count; i++) {
      if (takesManyKeys(topology) && firstLive[keys.at(i).slot] === firstLive[this.slot]) continue;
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
