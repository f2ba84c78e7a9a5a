import type { Node } from '../../../cluster/node/index.js';
import { ONLY_GROUP, slotOf, type Topology } from '../../../cluster/ring/index.js';
import {
  type Bounce,
  Failure,
  ForwardedRequest,
  type Lanes,
  type Outgrown,
  type Step,
} from '../../../cluster/rpc/index.js';
import { Errors } from '../../protocol/resp/index.js';
import { SMALL_STEP_KEYS } from '../../settings/config/index.js';
import { type Payload, type Queue, SCRIPT_TOO_LONG } from './call-codec.js';
import type { ExecHost } from './exec-host.js';
import { measure, needsMeasuring } from './large-steps.js';
import type { Routable } from './routable.js';
import { NEEDS_MEMORY } from './working-set.js';

/**
 * Starts a request on the right node: a plain read on this node, anything else on its keys' coordinator. Pass
 * the connection's `lanes` if later requests may be sent before this one is answered.
 */
export function route(host: ExecHost, request: Routable, lanes?: Lanes): void {
  const { topology, forwarder, coordinator } = host.node;
  const { keys, serial } = request;
  if (topology.alone || !(request.isWrite || serial)) coordinator.begin(request);
  else if (!topology.unsharded && !keys.inOneSlot) request.finish(Failure.of(Errors.crossSlot));
  // Linearizable requests always use the forwarder, which can retry on another leader.
  else if (!serial && forwarder.runsHere(keys.slot)) coordinator.begin(request);
  else if (request.isWrite || lanes?.hasSteps || !coordinator.readLeased(request))
    forwarder.start(new Forwarded(host, request, lanes !== undefined), lanes);
}

/**
 * Like `route`, but first measures the memory of a request with many keys.
 */
export function routeAnySize(host: ExecHost, request: Routable, commands: Queue, lanes?: Lanes): void {
  if (!needsMeasuring(host, request, lanes !== undefined)) return route(host, request, lanes);
  measure(host, request, commands, (failure) =>
    failure ? request.finish(failure) : route(host, request, lanes),
  );
}

/** Whether these keys can be written in one atomic operation. */
export function inOneGroup(topology: Topology, keys: readonly string[]): boolean {
  return topology.alone || new Set(keys.map((key) => topology.groupOf(slotOf(key)))).size === 1;
}

/** A request that the forwarder is taking to its coordinator. */
export class Forwarded extends ForwardedRequest {
  constructor(
    protected readonly host: ExecHost,
    protected readonly request: Routable,
    isFollowed = false,
  ) {
    const { serial, keys, repeatable, wholeAnswer } = request;
    const isStep = serial && host.node.topology.hasSteps;
    super(isStep ? ONLY_GROUP : keys.slot, repeatable, serial);
    this.isOfSlot = serial && !isStep && !request.isKeyless && (isFollowed || repeatable !== 'reads');
    this.isJointWrite = request.isJoint && request.isWrite;
    this.isStep = (isStep || this.isOfSlot) && wholeAnswer !== undefined;
    request.onForward?.(this);
  }

  payload(): Payload {
    return this.request.encode();
  }

  runHere(moved: (bounce?: Bounce) => void, step?: Step): void {
    const { request } = this;
    request.moved = moved;
    request.step = step;
    request.deadline = this.deadline;
    request.doubtful = this.doubtful;
    this.host.coordinator.begin(request);
  }

  protected override outgrow(done: (end: Outgrown) => void): void {
    const { request } = this;
    if (request.makeRoom !== undefined)
      return request.makeRoom((isWanted) => done(isWanted ? 'again' : 'dropped'));
    request.demote();
    request.onFinish = () => done('answered');
    this.host.coordinator.begin(request);
  }

  /** During an upgrade a long script needs a leader of this version. This node offers to be that leader. */
  override isDeclinedBy(answer: string): boolean {
    if (answer !== SCRIPT_TOO_LONG || !this.serial) return false;
    this.host.takeLead();
    return true;
  }

  answered(answer: string): void {
    this.request.doubtful = this.doubtful;
    this.request.answered(answer);
  }

  failed(failure: Failure): void {
    const { request } = this;
    if (request.isWrite && failure.isNotApplied && request.fallsBack(failure)) route(this.host, request);
    else request.finish(failure);
  }
}

/** A plain read that goes to a replica, because this node may lack the large value that it reads. */
export class ForwardedRead extends Forwarded {
  /** In a pipeline, only the coordinator is certain to have the connection's earlier writes. */
  override avoidsFilling = !this.request.isPipelined;

  /**
   * A replica must build a forwarded reply whole, and refuses if that takes too much memory. This node can
   * usually send the reply in slices, so it copies the value and runs the read itself.
   */
  override answered(answer: string): void {
    const { host, request } = this;
    if (request.keys.count === 1 && answer.startsWith(`-${NEEDS_MEMORY} `)) host.coordinator.begin(request);
    else super.answered(answer);
  }
}

type Leveled = Pick<Routable, 'isWrite' | 'readLevel' | 'writeLevel'>;

/**
 * Whether a plain request with `count` keys of one slot is *joint*: a sharded cluster sends it through the
 * slot's register, so that its keys are read or written at one moment. Otherwise replicas apply a write
 * record by record, and a quorum read asks for each key separately.
 *
 * A joint request falls back to a plain one if:
 * - no majority votes;
 * - it is a write that the slot's coordinator cannot lead (another leader would race with the coordinator's
 *   plain writes);
 * - it has more than 20,000 keys, or would propose more than 4 MB;
 * - it is a read-only script that reaches into another slot.
 *
 * Only the sending node makes a write fall back, because only it knows that no other attempt is in progress.
 */
export function isJoint(node: Node, request: Routable, slot: number, count: number): boolean {
  const { topology } = node;
  if (request.serial || request.hold !== undefined || count < 2 || count > SMALL_STEP_KEYS) return false;
  if (topology.alone || topology.unsharded) return false;
  if (topology.sizeOf(slot) === 1 || topology.liveReplicas(slot) < topology.majorityOf(slot)) return false;
  return node.coordinator.aboveMajority(request, slot) === 0;
}

/** Makes the request joint, if it has several keys of one slot and `isJoint` allows it. */
export function promoteIfJoint(node: Node, request: Routable): void {
  const { keys } = request;
  if (keys.count > 1 && keys.inOneSlot && isJoint(node, request, keys.slot, keys.count))
    request.promote(true);
}

/**
 * Whether an unsharded cluster sends a request through its register although the request need not be
 * linearizable. It does so for every write whose level is a majority or more. It does so for a read at such a
 * level only if `isTogether`: the read must be consistent with other keys or commands. See
 * `promoteIfDependent` for a cluster that has sharded itself.
 */
export function becomesStep({ topology, coordinator }: Node, request: Leveled, isTogether = false): boolean {
  const mayBe = request.isWrite
    ? topology.hasSteps || topology.hasSerialWrites
    : topology.hasSteps && isTogether;
  return mayBe && coordinator.aboveMajority(request) >= 0;
}
