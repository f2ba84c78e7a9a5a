import type { Clock } from '../../../cluster/environment.js';
import { LongWork } from '../../../cluster/long-work.js';
import type { Node } from '../../../cluster/node/index.js';
import type { Coordinator } from '../../../cluster/replication/index.js';
import { DEFAULT, type Level, ONE, parseLevel, replicasNeeded, slotOf } from '../../../cluster/ring/index.js';
import type { Lanes } from '../../../cluster/rpc/index.js';
import type { ClientState } from '../../connections/client/index.js';
import type { ReplyBytes } from '../../connections/resp/index.js';
import { LOADING_FILES, type ServerContext } from '../call/index.js';
import { Redirects } from '../node/index.js';
import type { KeyRef } from '../table/index.js';
import { CommandCall, replyingTo } from './command-call.js';
import type { CommandFrame } from './command-frame.js';
import type { ExecHost } from './exec-host.js';
import { isJoint } from './joint.js';
import { haveDatabases } from './key-access.js';
import { LargeSteps } from './large-steps.js';
import { Fanout } from './pieces/fanout.js';
import { canBeCut, isLong, LongCommand } from './pieces/long-command.js';
import { isLongSet, LongSet } from './pieces/long-set.js';
import { LongStore } from './pieces/long-store.js';
import { becomesStep, Forwarded, route } from './router.js';
import { startScript } from './scripts/script-request.js';
import { registerRefusal } from './step-memory.js';

/** A command that can run in pieces does so beyond this many bytes: a message between nodes carries 512 MB. */
const MOST_MESSAGE_BYTES = 480 << 20;
/** A key takes about this much in a proposal, beside its name and value. */
const MESSAGE_KEY_BYTES = 200;

/** Takes a checked command to where it has to run: here, on its keys' coordinator, or in parts on several. */
export class Executor implements ExecHost {
  readonly redirects: Redirects;
  readonly largeSteps: LargeSteps;
  readonly work: LongWork;
  readonly frames: CommandFrame[] = [];
  /** The same for pieces that write. */
  readonly writeWork: Pick<LongWork, 'soon'>;

  constructor(
    readonly server: ServerContext,
    readonly node: Node,
    /** Why this node is no member yet of the cluster it has met; null: it is one, or has met none. */
    private readonly joinWaitsFor: () => string | null,
    /** Runs a piece when the disk has room for it. */
    disk: { pace(piece: () => void): void } = { pace: (piece) => piece() },
    defer: Clock['defer'] = setImmediate,
  ) {
    this.redirects = new Redirects(server);
    this.work = new LongWork({ elapsed: () => server.preciseNow(), defer });
    this.largeSteps = new LargeSteps(server, () => this.coordinator.store, this.work);
    this.writeWork = { soon: (piece) => disk.pace(() => this.work.soon(piece)) };
  }

  get coordinator(): Coordinator {
    return this.node.coordinator;
  }

  /** While seeds are missing nothing is served: two halves that each thought they were the cluster would differ for ever. */
  get formingText(): string {
    const why = this.joinWaitsFor();
    return why === null
      ? `CLUSTERDOWN The cluster is forming, waiting for ${this.node.missing.join(', ') || 'the other members to agree'}`
      : `CLUSTERDOWN This node is not a member of the cluster yet: ${why}`;
  }

  newCall(): CommandCall {
    const call = new CommandCall(this.server, this.coordinator);
    call.storeLong = this.storeLong;
    return call;
  }

  private readonly storeLong = (call: CommandCall): void => new LongStore(this, call).start();

  partOf(
    whole: CommandCall,
    argv: readonly string[],
    done: (reply: ReplyBytes) => void,
    row = whole.row,
  ): CommandCall {
    const part = this.newCall();
    part.init(argv, row, whole.client, replyingTo(done), whole.now);
    part.startedAt = whole.startedAt;
    part.db = whole.db;
    part.takeLevels(whole);
    return part;
  }

  /** Why nothing with keys can be begun just now. */
  objection({ startedAt, client }: CommandCall): string | null {
    // A command that was held while the cluster formed came before this node knew of the files.
    if (this.server.origin.isLoading && !client.isLoader) return LOADING_FILES;
    return this.node.ready ? this.node.refusal(startedAt) : this.formingText;
  }

  /** One command outside the order of its session's others, at a level of its own. */
  execute(
    client: ClientState,
    argv: readonly string[],
    level: Level,
    done: (reply: ReplyBytes) => void,
  ): void {
    const row = this.server.table.resolve(argv);
    const call = this.newCall();
    call.startedAt = this.server.preciseNow();
    const known = typeof row === 'string' ? this.server.table.none : row;
    call.init(argv, known, client, replyingTo(done), this.server.nowMs());
    call.takeLevels({ readLevel: level, writeLevel: level });
    if (typeof row === 'string') call.fail(row);
    else this.start(call);
  }

  /** Replicas that must have a write of this client before it is acknowledged. */
  writeReplicas(client: ClientState): number {
    // Replicas that are only becoming ones may lack the client's earlier writes.
    const n = this.node.topology.sources(0).length;
    return replicasNeeded(
      client.writeLevel,
      n,
      parseLevel(this.server.settings.values.writeQuorum) ?? DEFAULT,
    );
  }

  /** The call's owner hears of its end, perhaps before this returns. */
  start(call: CommandCall): void {
    this.server.crossSlot.command(call);
    if (call.row.fetchesKeys) this.admit(call);
    else call.runWithoutKeys();
  }

  /** Starts a call with keys, unless the node objects. */
  admit(call: CommandCall): void {
    const refusal = this.objection(call);
    if (refusal === null) this.startAdmitted(call);
    else call.fail(refusal);
  }

  /** A call with keys that has been let in, or a part of one. */
  startAdmitted(call: CommandCall): void {
    const { row } = call;
    if (isLongSet(call)) return new LongSet(this, call).start();
    if (this.isStep(call)) call.promote();
    if (row.oneKey) call.takeOwnKeys();
    else if (row.reaches)
      return startScript(
        this,
        call,
        call.slotHold === 'step' || call.isSlotStep ? call.client.lanes : undefined,
      );
    else if (isLong(call) && !this.isLongJoint(call)) return this.split(call);
    else if (!this.takeKeys(call)) return;
    if (call.client.readonlyMode) this.readHere(call);
    if (!row.isWrite) this.countReads(call);
    const { topology } = this.node;
    if (this.server.hotReads.on && !topology.alone && this.answersHot(call)) return;
    if (call.remembered && !topology.alone) this.expectChanges(call);
    const { keys } = call;
    if (keys.count > 1 && keys.inOneSlot && isJoint(this.node, call, keys.slot, keys.count))
      call.promote(true);
    const isCut = !topology.alone && row.isWrite && !call.serial && row.spec.fanout !== undefined;
    if (isCut && call.keys.count > 1) this.split(call);
    else if (this.isFarAway(call)) this.node.forwarder.start(new Forwarded(this, call));
    else if (this.largeSteps.takes(call)) this.startLarge(call);
    else route(this, call, this.lanesOf(call));
  }

  /** An MSET, DEL or the like that does not fit into one step runs in pieces, unless its level is SERIAL. */
  private startLarge(call: CommandCall): void {
    const { keys, owner } = call;
    const mayCut = (call.isPromoted || !call.serial) && canBeCut(call);
    const cut = (): void => {
      call.serial = false;
      call.isPromoted = false;
      this.split(call);
    };
    call.owner = {
      ran: () => owner.ran(call),
      finished: () => {
        this.largeSteps.end(call);
        call.owner = owner;
        owner.finished(call);
      },
    };
    const start = (textBytes: number): void =>
      mayCut && textBytes + keys.count * MESSAGE_KEY_BYTES > MOST_MESSAGE_BYTES ? cut() : route(this, call);
    this.largeSteps.add(call, [call], start, mayCut ? cut : undefined);
  }

  /** Whether the call goes through the register of an unsharded cluster. Its keys need not be taken yet. */
  isStep(call: CommandCall): boolean {
    const { row, argv, db, client } = call;
    if (!row.fetchesKeys || !this.node.ready || !this.node.topology.hasSteps) return false;
    if (call.serial) return true;
    if (!call.isWrite && client.readonlyMode && call.readLevel === DEFAULT) return false;
    // More keys than a step takes are cut into pieces, where the command can be.
    if (isLong(call) && registerRefusal(this.server, (argv.length - 1) / row.spec.keys.step, 0) !== null)
      return false;
    // A read of one key at ALL asks every replica, in a pipeline too.
    const isTogether =
      (call.isPipelined && !call.isWrite && this.coordinator.aboveMajority(call) === 0) ||
      row.reaches ||
      (!call.isWrite && !row.oneKey && row.keysOf(argv, db).length > 1);
    return becomesStep(this, call, isTogether);
  }

  /** A long command names nothing but keys, each with as many values. */
  private isLongJoint(call: CommandCall): boolean {
    const { argv } = call;
    const width = call.row.spec.keys.step;
    const slot = slotOf(argv[1]);
    return (
      isJoint(this.node, call, slot, (argv.length - 1) / width) &&
      argv.every((key, i) => i === 0 || (i - 1) % width !== 0 || slotOf(key) === slot)
    );
  }

  private split(call: CommandCall): void {
    const isFanout = call.isWrite && !this.node.topology.alone;
    (isFanout ? new Fanout(this, call) : new LongCommand(this, call)).start();
  }

  private lanesOf(call: CommandCall): Lanes | undefined {
    return call.order !== undefined || call.slotHold === 'step' ? call.client.lanes : undefined;
  }

  private countReads({ db, keys }: CommandCall): void {
    const { counts } = this.server.hotKeys;
    for (let i = 0; i < keys.count; i++) counts.read(db, keys.at(i).key);
  }

  /** Whether what is left of an earlier answer serves: a read of a hot key at ONE, of which other nodes are the replicas. */
  private answersHot(call: CommandCall): boolean {
    const { hotKeys, hotReads } = this.server;
    if (call.isWrite) {
      hotReads.written(call.keys);
      call.endsHotReads = true;
      return false;
    }
    const place = call.keys.at(0);
    if (call.keys.count !== 1 || !hotKeys.isHot(call.db, place.key)) return false;
    if (call.serial || call.remembered || this.node.topology.isReplica[place.slot] === 1) return false;
    if (this.readLevel(call) !== ONE) return false;
    const record = hotReads.find(place.db, place.key);
    if (record === undefined) {
      call.hotSince = hotReads.nowMs;
      call.hotStamp = hotReads.stampOf(place.slot);
      return false;
    }
    call.readAtOnce(record);
    return true;
  }

  private readLevel({ readLevel }: CommandCall): Level {
    return readLevel === DEFAULT
      ? (parseLevel(this.server.settings.values.readQuorum) ?? DEFAULT)
      : readLevel;
  }

  private expectChanges({ client, keys }: CommandCall): void {
    const { tracking } = this.server;
    for (let i = 0; i < keys.count; i++) tracking.expect(client, keys.at(i).key, keys.at(i).slot);
  }

  private takeKeys(call: CommandCall): boolean {
    const keys: readonly KeyRef[] = call.row.keysOf(call.argv, call.db);
    if (!haveDatabases(keys, call.physical)) {
      call.runWithoutKeys();
      return false;
    }
    call.takeKeys(keys);
    return true;
  }

  /** After READONLY a replica answers by itself, as a replica does in Redis; a level the client has chosen counts more. */
  private readHere(call: CommandCall): void {
    if (call.isWrite || call.serial || call.readLevel !== DEFAULT) return;
    const { topology } = this.node;
    for (let i = 0; i < call.keys.count; i++) if (!topology.isSource(call.keys.at(i).slot)) return;
    call.readLevel = ONE;
  }

  /** A part of a collection that this node has no copy of: all of it would have to come here. Or its copy is still on the way. */
  private isFarAway({ row, keys, serial }: CommandCall): boolean {
    // Only replicas know how often a key is used.
    const needsReplica =
      row.readsParts || (this.server.memory.uses.areCounted && row.spec.name === 'object|freq');
    if (!needsReplica || serial || !keys.inOneSlot) return false;
    const { topology, replica } = this.node;
    return topology.isReplica[keys.slot] === 0 || replica.bases.copies.isBehind(keys.at(0).key);
  }
}
