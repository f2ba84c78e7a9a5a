// Takes a request to where it runs: whether it is measured first, goes through a register, or is forwarded.

import type { Node } from '../../../cluster/node/index.js';
import { slotOf, type Topology } from '../../../cluster/ring/index.js';
import {
  type Bounce,
  Failure,
  ForwardedRequest,
  type Lanes,
  type Outgrown,
  type Step,
} from '../../../cluster/rpc/index.js';
import { loadAll, type RecordEntry } from '../../../storage/records/index.js';
import { Errors } from '../../protocol/resp/index.js';
import { COPIES, SMALL_STEP_KEYS, unmeasuredKeys } from '../../settings/config/index.js';
import { type Payload, type Queue, SCRIPT_TOO_LONG } from './call-codec.js';
import type { CommandCall } from './command-call.js';
import type { ExecHost } from './exec-host.js';
import { argumentBytes } from './request-memory.js';
import { type Routable, readsSlotsWhole } from './routable.js';
import { loadedBytes, NEEDS_MEMORY, stepBytes, WorkingSet } from './working-set.js';

/** The most records that are loaded at once to measure a step. */
const KEYS_AT_ONCE = 512;
/** The memory for the header of an argument's string. */
const STRING_BYTES = 16;

/** Gets null if the request fits. `textBytes` is the size of its arguments and stored values. */
type Measured = (failure: Failure | null, textBytes: number) => void;
type Leveled = Pick<Routable, 'isWrite' | 'readLevel' | 'writeLevel'>;

/**
 * Starts a request on the right node: a plain read on this node, anything else on its keys' coordinator. Pass
 * the connection's `lanes` if later requests may be sent before this one is answered.
 */
export function route(host: ExecHost, request: Routable, lanes?: Lanes): void {
  const { topology, forwarder, coordinator } = host.node;
  const { keys, serial } = request;
  if (topology.alone || !(request.isWrite || serial)) coordinator.begin(request);
  else if (!topology.allowsCrossSlot && !keys.inOneSlot) request.finish(Failure.of(Errors.crossSlot));
  // Linearizable requests always use the forwarder, which can retry on another leader.
  else if (!serial && forwarder.runsHere(keys.slot)) coordinator.begin(request);
  else if (
    request.isWrite ||
    lanes?.hasSteps(topology.groupOf(keys.slot)) ||
    !coordinator.readLeased(request)
  )
    forwarder.start(new Forwarded(host, request, lanes !== undefined), lanes);
}

/**
 * Like `route`, but first measures the memory of a request with many keys.
 */
export function routeAnySize(host: ExecHost, request: Routable, commands: Queue, lanes?: Lanes): void {
  if (!needsMeasuring(host, request, lanes !== undefined)) return route(host, request, lanes);
  const goOn: Measured = (failure) => (failure ? request.finish(failure) : route(host, request, lanes));
  measure(host, request, commands, goOn);
}

/**
 * Whether the request has to be measured before it starts. `isFollowed` means that later requests of its
 * connection would overtake it during the measuring.
 */
export function needsMeasuring({ server }: ExecHost, request: Routable, isFollowed = false): boolean {
  const { keys, serial, hold, isFollower } = request;
  if (serial && keys.count > SMALL_STEP_KEYS) return true;
  if (keys.count === 1 || isFollowed || isFollower || hold !== undefined) return false;
  return keys.count > unmeasuredKeys(server.settings.values);
}

/**
 * Measures the stored values of a request with so many keys that they might not fit into memory together.
 *
 * Every replica holds all records of a step at once, and the request does not show how long they are. So the
 * client's node first measures its own copies, a few at a time. A request that is refused here has not been
 * sent to any other node.
 */
export function measure(host: ExecHost, request: Routable, commands: Queue, done: Measured): void {
  const { server, node, work } = host;
  const { store, ledger } = host.coordinator;
  const { keys, serial } = request;
  const sent = commands.reduce((sum, { argv }) => sum + argumentBytes(argv, STRING_BYTES), 0);
  const atOnce = Math.min(KEYS_AT_ONCE, unmeasuredKeys(server.settings.values));
  const meter = new WorkingSet(server);
  const goOn = (from: number, stored: number): void => {
    const needed = stepBytes(keys.count, sent + stored);
    const refusal =
      (serial ? meter.keysRefusal(true, keys.count, needed) : null) ?? meter.valuesRefusal(stored);
    const end = (): void => {
      request.now = server.nowMs();
      done(refusal && Failure.parse(refusal.message), sent + stored);
    };
    if (refusal !== null || from >= keys.count)
      return stored * COPIES.value > ledger.bytesWithoutTurn ? ledger.whenTurn(end) : end();
    const entries: RecordEntry[] = [];
    for (let i = from; i < Math.min(keys.count, from + atOnce); i++) {
      const { db, slot, key } = keys.at(i);
      if (node.topology.isReplica[slot] === 1) entries.push(store.pin(db, slot, key));
    }
    loadAll(store, entries, () => {
      const bytes = entries.reduce((sum, { record }) => sum + loadedBytes(record), stored);
      for (const entry of entries) store.unpin(entry);
      work.soon(() => goOn(from + atOnce, bytes));
    });
  };
  goOn(0, 0);
}

/**
 * Whether a plain request with `count` keys of one slot is *joint*: a sharded cluster sends it through the
 * slot's register, so that its keys are read or written at one moment. Otherwise replicas apply a write
 * record by record, and a quorum read asks for each key separately.
 *
 * A joint request falls back to a plain one if:
 * - no majority votes, unless it is a read and the cluster `readsSlotsWhole`;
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
  if (topology.allowsCrossSlot || topology.sizeOf(slot) === 1) return false;
  const above = node.coordinator.aboveMajority(request, slot);
  if (!request.isWrite && readsSlotsWhole(topology)) return above >= 0;
  return above === 0 && topology.liveReplicas(slot) >= topology.majorityOf(slot);
}

/** Makes the request joint, if it has several keys of one slot and `isJoint` allows it. */
export function promoteIfJoint(node: Node, request: Routable): void {
  const { keys } = request;
  if (keys.count > 1 && keys.inOneSlot && isJoint(node, request, keys.slot, keys.count))
    request.makeJoint(node.topology);
}

/**
 * Whether a cluster with shards sends a request through a register although the request need not be
 * linearizable. It does so for every write whose level is a majority or more. It does so for a read at such a
 * level only if `isTogether`: the read must be consistent with other keys or commands. See
 * `promoteInSlot` for a cluster that has sharded itself without shards.
 */
export function becomesStep({ topology, coordinator }: Node, request: Leveled, isTogether = false): boolean {
  const { hasSteps, hasSerialWrites } = topology;
  const mayBe = request.isWrite ? hasSteps || hasSerialWrites : hasSteps && isTogether;
  return mayBe && coordinator.aboveMajority(request) >= 0;
}

/**
 * In a cluster that has sharded itself, sends a write with keys of one slot through that slot's register.
 * This works before the call's keys are added.
 */
export function promoteInSlot({ node }: ExecHost, call: CommandCall): void {
  if (!call.isWrite || call.serial || !node.ready || !node.topology.hasSerialWrites) return;
  if (call.row.fetchesKeys && becomesStep(node, call) && suitsOneSlot(node.topology, call)) call.promote();
}

/** Whether a sharded cluster can run the call as one step. This works before the call's keys are added. */
export function suitsOneSlot(topology: Topology, call: CommandCall): boolean {
  const { row, argv, db, serial } = call;
  // A script or SORT that only reads may go on to keys of other slots.
  if (row.reaches && !serial && (!row.isWrite || row.spec.readsAs?.(argv))) return false;
  const mayFallBack =
    topology.hasSloppyMajorities && !serial && (!call.isWrite || call.overwrites || call.isStaged);
  if (row.oneKey && !mayFallBack) return true;
  const refs = row.keysOf(argv, db);
  if (refs.length === 0 || (row.joinsBy !== undefined && refs.length > SMALL_STEP_KEYS)) return false;
  const slot = slotOf(refs[0].key);
  return !(mayFallBack && goesToFallbacks(topology, slot)) && refs.every(({ key }) => slotOf(key) === slot);
}

/**
 * Whether overwrites of the slot do without its register, because it lacks a majority and `sloppy` is set.
 */
export function goesToFallbacks(topology: Topology, slot: number): boolean {
  return topology.hasSloppyMajorities && topology.liveReplicas(slot) < topology.majorityOf(slot);
}

/** Whether these keys can be written in one atomic operation. */
export function inOneGroup(topology: Topology, keys: readonly string[]): boolean {
  return topology.allowsCrossSlot || new Set(keys.map((key) => slotOf(key))).size === 1;
}

/** A request that the forwarder is taking to its coordinator. */
export class Forwarded extends ForwardedRequest {
  constructor(
    protected readonly host: ExecHost,
    protected readonly request: Routable,
    isFollowed = false,
  ) {
    const { serial, keys, repeatable, wholeAnswer } = request;
    const { topology } = host.node;
    // In a sharded cluster, a request without declared keys or a joint read may go on in another slot.
    const staysInShard = topology.unsharded || !(request.isKeyless || request.isJoint);
    const isStep = serial && topology.hasSteps && staysInShard;
    super(isStep ? topology.groupOf(keys.slot) : keys.slot, repeatable, serial);
    this.shards = topology.shards;
    this.isOfSlot =
      serial && !topology.hasSteps && !request.isKeyless && (isFollowed || repeatable !== 'reads');
    this.isJointWrite = request.isJoint && request.isWrite;
    this.isStep = (isStep || this.isOfSlot) && wholeAnswer !== undefined;
    if (request.popsFor === null) return;
    // The forwarder keeps asking for the outcome of a linearizable pop, even while there is no majority. A
    // joint write must instead be able to fall back to a plain one.
    this.awaitsOutcome = request.isWrite && serial && !request.isJoint;
    this.client = request.popsFor;
    request.forwardedPop = this;
  }

  protected override get keySlot(): number {
    return this.request.keys.slot;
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
