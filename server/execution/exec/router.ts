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
import type { Levels } from '../../services/table/index.js';
import { type Payload, SCRIPT_TOO_LONG } from './call-codec.js';
import type { CommandCall } from './command-call.js';
import type { ExecHost } from './exec-host.js';
import { type Commands, measure, needsMeasuring } from './large-steps.js';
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
export function routeAnySize(host: ExecHost, request: Routable, commands: Commands, lanes?: Lanes): void {
  if (!needsMeasuring(host, request, lanes !== undefined)) return route(host, request, lanes);
  measure(host, request, commands, (failure) =>
    failure ? request.finish(failure) : route(host, request, lanes),
  );
}

/**
 * Whether an unsharded cluster sends a request through its register although the request need not be
 * linearizable. It does so for every write whose level is a majority or more. It does so for a read at such a
 * level only if `isJoint`: the read must be consistent with other keys or commands. See `promoteIfDependent`
 * for a cluster that has sharded itself.
 */
export function becomesStep(
  host: ExecHost,
  request: Levels & { readonly isWrite: boolean },
  isJoint: boolean,
): boolean {
  const { topology } = host.node;
  if (request.isWrite ? !topology.hasSteps && !topology.hasSerialWrites : !topology.hasSteps || !isJoint)
    return false;
  return host.coordinator.aboveMajority(request) >= 0;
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
  constructor(host: ExecHost, call: CommandCall) {
    super(host, call);
    // In a pipeline, only the coordinator is certain to have the connection's earlier writes.
    this.avoidsFilling = !call.isPipelined;
  }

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
