import type { PeerId } from '../../../../cluster/rpc/index.js';
import type { StreamPlace } from '../../../services/call/index.js';
import type { Definitions } from '../../backup/index.js';
import { ChangeGroup } from '../change-group.js';
import { indexChanges, libraryChanges } from '../definitions.js';
import type { PsyncHost } from '../host.js';
import { Recorder } from '../recorder.js';
import { ReplicationBacklog } from '../replication-backlog.js';
import { askPeer, type FeedReply, FORGOTTEN, type MirrorQuestion } from '../wire.js';
import { joinBridge } from './bridge.js';
import { Differences } from './differences.js';
import { digestOf, type Frame, FrameSplitter, type StreamState } from './frames.js';
import { hasSwept } from './swept.js';

/** A mirror whose differences take more memory ends, and the follower begins another. */
const MOST_BYTES = 64 << 20;
/** So it does if its comparison has left more differing keys, all of which a takeover would send whole. */
const MOST_OLD_KEYS = 10_000;
const AUDIT_MS = 2000;
const AGAIN_MS = 250;

/** All that a new leader needs to continue its predecessor's stream. */
export interface Inheritance {
  readonly state: StreamState;
  readonly backlog: ReplicationBacklog;
  /** They bring a replica from the end of the backlog to this node's data. */
  readonly groups: readonly ChangeGroup[];
}

/** A follower's copy of the leader's backlog, and the differences of its own data from the backlog's end. */
export class Mirror {
  isEnded = false;
  /** True if the source will send no more. The mirror can still be continued. */
  isCut = false;
  heardMs = 0;
  source!: PeerId;
  private opening!: MirrorQuestion;
  private state: StreamState | undefined;
  private readonly backlog = new ReplicationBacklog();
  private splitter = new FrameSplitter();
  private readonly differences: Differences;
  private readonly recorder: Recorder;
  /** This node's definitions when they last equalled the stream's. */
  private definitions: Definitions;
  private readonly failedCommits: number;
  private read = 0;
  private isReading = true;
  /** The differences are complete from this offset on. */
  private completeAt = Infinity;
  private auditedMs = 0;

  constructor(private readonly host: PsyncHost) {
    const { store, records } = host.cluster;
    this.differences = new Differences(
      store,
      () => records.marks.all,
      (run) =>
        host.clock.defer(() => {
          if (!this.isEnded) this.recorder.catchUp();
          run();
        }),
    );
    this.recorder = new Recorder(host, {
      take: (group) => (this.isEnded ? group.releasePages?.() : this.differences.changed(group)),
      end: () => this.end(),
    });
    this.definitions = this.recorder.definitions;
    this.failedCommits = store.counters.failedCommits;
    store.tap = this.recorder;
  }

  get isReady(): boolean {
    return this.differences.isComplete && this.isSound;
  }

  /** A failed commit undoes records without telling the recorder. */
  private get isSound(): boolean {
    return !this.isEnded && this.host.cluster.store.counters.failedCommits === this.failedCommits;
  }

  /** The place from which another leader's frames could go on. */
  get place(): StreamPlace | undefined {
    return this.isReady ? { id: this.state!.id, offset: this.state!.offset } : undefined;
  }

  /** Reads the frames of `source`, beginning with the bytes with which it has answered `opening`. */
  follow(source: PeerId, opening: MirrorQuestion, bytes: string | undefined): void {
    [this.source, this.opening] = [source, opening];
    [this.splitter, this.read, this.isCut] = [new FrameSplitter(), 0, false];
    this.take({}, bytes);
  }

  private readonly take: FeedReply = ({ failure }, bytes = '') => {
    this.isReading = false;
    this.isCut ||= failure === FORGOTTEN;
    if (this.isCut || failure !== undefined) return;
    this.heardMs = this.host.clock.elapsed();
    this.read += bytes.length;
    this.recorder.catchUp();
    for (const [frame, buffers] of this.splitter.take(bytes)) this.append(frame, buffers);
    this.checkComplete();
    this.readOn();
  };

  tick(): void {
    if (!this.isSound || this.differences.bytes > MOST_BYTES) this.end();
    else this.readOn();
  }

  /** Ends the mirror. This node must lead and have caught up. `done` gets nothing if it cannot continue. */
  bequeath(done: (inheritance: Inheritance | undefined) => void): void {
    const { differences, backlog, state, host } = this;
    this.isCut = true;
    differences.withUnchanged(
      () => this.isReady,
      (entries) => {
        const corrections =
          this.isReady && differences.hasStreamedFlushes && differences.corrections(entries);
        const commands = corrections && this.definitionChanges();
        if (!commands) {
          this.end();
          return done(undefined);
        }
        const [first, last] = [new ChangeGroup(host.clock.now()), new ChangeGroup(host.clock.now())];
        first.releasePages = host.cluster.store.bodies.reclaimer.hold();
        for (const change of corrections) first.changes.push(change);
        for (const argv of commands) last.changes.push({ db: 0, argv });
        const groups = [first, ...differences.takeGroups(), last];
        this.join(groups);
        this.end();
        done({ state: state!, backlog, groups });
      },
    );
  }

  end(): void {
    if (this.isEnded) return;
    this.isEnded = this.isCut = true;
    this.host.cluster.store.tap = null;
    this.recorder.close();
    this.differences.close();
  }

  private join(groups: readonly ChangeGroup[]): void {
    joinBridge(groups, 1000 * this.state!.stampedSecond, this.host.cluster);
  }

  /** Returns undefined if this node has never had the stream's definitions. */
  private definitionChanges(): (readonly string[])[] | undefined {
    const after = this.recorder.definitions;
    const before = [after, this.definitions].find((one) => digestOf(one) === this.state!.definitions);
    return (
      before && [
        // A flush drops a replica's indexes.
        ...(this.differences.hasSameFlushes ? [] : indexChanges([], before.indexes)),
        ...libraryChanges(before.libraries, after.libraries),
        ...indexChanges(before.indexes, after.indexes),
      ]
    );
  }

  private readOn(): void {
    if (this.isReading || this.isCut) return;
    this.isReading = true;
    const { opening, read, isReady, state } = this;
    const question = { ...opening, read, isReady, mirrored: state?.offset ?? -1 };
    askPeer(this.host, this.source, question, (answer, bytes) => {
      if (this.opening === opening) this.take(answer, bytes);
    });
  }

  private append(frame: Frame, buffers: readonly Buffer[]): void {
    const { backlog, differences, heardMs } = this;
    const { clock, settings } = this.host;
    const isFirst = this.state === undefined;
    this.state = frame;
    if (isFirst) backlog.end = frame.offset - frame.length;
    backlog.add(buffers, heardMs);
    backlog.trim(
      Math.min(backlog.end, ...frame.needed),
      settings.values.clientOutputBufferLimit.slave.hard || Infinity,
    );
    differences.streamed(frame);
    if (digestOf(this.recorder.definitions) === frame.definitions)
      this.definitions = this.recorder.definitions;
    if (isFirst) this.compare(Math.max(clock.now(), frame.sentMs));
    if (heardMs - this.auditedMs < AUDIT_MS) return;
    this.auditedMs = heardMs;
    // A leader that sends only keepalives may be deposed, and the changes since then are still needed.
    differences.audit(1000 * frame.stampedSecond - AUDIT_MS);
  }

  /** A repair turns each difference that is older than the mirror into a change on one of the two nodes. */
  private compare(beganMs: number): void {
    const again = (): void => this.later(() => this.compare(beganMs));
    const done = (failure: string | null): void => (failure === null ? this.awaitSweeps(beganMs) : again());
    if (!this.host.cluster.repair.repairWith(this.source, done)) again();
  }

  /** A repair does not see that only one of the two has removed an expired key. */
  private awaitSweeps(sweptTo: number): void {
    if (this.isCut) return;
    const again = (): void => this.later(() => this.awaitSweeps(sweptTo));
    hasSwept(this.host.cluster.store, sweptTo, (isSwept) => {
      if (!isSwept) return again();
      askPeer(this.host, this.source, { ask: 'offset', sweptTo }, ({ id, offset }) => {
        if (id !== this.state!.id) return again();
        this.completeAt = offset!;
        this.checkComplete();
      });
    });
  }

  private checkComplete(): void {
    const { differences } = this;
    if (this.isCut || differences.isComplete || this.backlog.end < this.completeAt) return;
    this.recorder.catchUp();
    if (differences.size > MOST_OLD_KEYS) this.end();
    else differences.isComplete = differences.hasSameFlushes;
  }

  private later(run: () => void): void {
    this.host.clock.setTimer(AGAIN_MS, () => this.isCut || run());
  }
}
