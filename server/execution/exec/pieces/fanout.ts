import { slotOf, type Topology } from '../../../../cluster/ring/index.js';
import { Failure } from '../../../../cluster/rpc/index.js';
import type { ReplyBytes } from '../../../connections/resp/index.js';
import type { CommandCall } from '../command-call.js';
import type { ExecHost } from '../exec-host.js';
import { Forwarded } from '../router.js';
import { LongCommand } from './long-command.js';
import { AT_ONCE } from './pieces.js';

/**
 * A write of independent keys (DEL, MSET) in a cluster, long or short: each piece has a part for each node that coordinates some of its keys. As across
 * the slots of any cluster it is not atomic.
 */
export class Fanout extends LongCommand {
  private readonly width = this.whole.row.spec.keys.step;
  /** Of the pieces under way, all but the last. */
  private readonly keys = new Set<string>();
  private hasSeveralPieces = false;

  /** Most have one piece, which waits for no turn to begin or to end. */
  protected override plan(next: () => void): void {
    if (this.parts > 0 && this.hasMore()) this.executor.work.soon(next);
    else next();
  }

  protected override begin(ran: () => void, ended: () => void): boolean {
    const { width, at, keys } = this;
    const { argv, server } = this.whole;
    // More would wait for each other's replicas until it is too late for the last.
    let end = this.endOfPiece(Math.max(1, Math.floor(server.settings.values.maxPipeline / AT_ONCE)) * width);
    // A key that is named twice is written in that order.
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

  /** The arguments of the piece by the node that coordinates their keys. */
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

  /** `again` begins one for a part of its arguments. */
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
    // A node alone may have met others in the middle of a long command, which must not wait for itself.
    part.hold = whole.hold;
    this.parts++;
    if (argv.length === 1 + width || executor.isStep(part)) return executor.startAdmitted(part);
    part.takeKeys(whole.row.keysOf(argv, part.db));
    const { hotReads } = executor.server;
    if (hotReads.on) {
      hotReads.written(part.keys);
      part.endsHotReads = true;
    }
    if (executor.node.forwarder.runsHere(part.keys.slot)) executor.coordinator.begin(part);
    else executor.node.forwarder.start(new ForwardedPart(executor, part, cut));
  }

  /** A long command is not in vain because some replica was late: its keys are tried once more, each by itself. */
  private mayRepeat({ overwrites, row }: CommandCall, reply: ReplyBytes): boolean {
    const failure = this.hasSeveralPieces ? Failure.inReply(reply) : undefined;
    return failure?.lacksQuorum === true && ((overwrites && row.answersAlike) || failure.isNotApplied);
  }
}

/** A part on its way to the node that coordinates its keys. */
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

/** Whether a coordinator takes one write of keys that have different replicas. Not while slots move: these need more replicas than others have. */
function takesManyKeys({ ring }: Topology): boolean {
  return ring.phase === 'stable';
}
