import type { ClusterSettings } from '../context/index.js';
import { type NodeContext, type NodePart, TICK_MS } from '../context/index.js';
import type { ProcessVitals } from '../environment.js';
import type { Topology } from '../ring/index.js';
import { type FrameReader, type PeerId, PeerMessageType } from '../rpc/index.js';
import type { MemberConnections } from './members.js';

/** The minimum time between two progress reports, in ms. */
const REPORT_MS = 200;
/**
 * If the process uses at least this many ms of processor time between two ticks, it counts as progress on
 * queued work.
 */
const SATURATED_MS = 0.8 * TICK_MS;
/**
 * If two ticks are at least this many ms apart while the processor is saturated, this node tells its peers
 * that it is busy.
 */
const LONG_TURN_MS = 1.5 * TICK_MS;
/** With less processor time between two ticks, a long script or command delays no answers. */
const COMPUTING_MS = 0.1 * TICK_MS;
/** A disk or connection that has been occupied for this many ms is overloaded. */
const OVERLOAD_MS = 200;
/**
 * If the process uses at least this share of a processor while a commit waits, RocksDB is assumed to be
 * writing or compacting rows, which counts as progress.
 */
const DATABASE_SHARE = 0.05;
/** Reading at least this many records from disk between two ticks counts as progress on queued work. */
const MANY_LOADS = 256;

interface WatchedNode {
  readonly members: Pick<MemberConnections, 'connected'>;
  /** `current` is null unless a long script or command is under way. */
  readonly coordinator: { readonly holds: { readonly current: object | null } };
}

/**
 * Watches this node's processor, disk and connections for progress on queued work, and reports it to all
 * peers. During a long task the main thread cannot report, so the pulse thread does
 * (`transport/pulse-thread.ts`).
 */
export class NodeWorkProgressReporter implements NodePart {
  readonly messages = [PeerMessageType.Progress];
  private before = { atMs: 0, processorMs: 0, loads: 0, continuedLoads: 0, batches: 0 };
  private reportedMs = 0;
  /** The time of this node's latest progress when the last tick ended. */
  private progressMs = 0;
  /** True if long work has delayed this node's answers since the last report. */
  private wasBusy = false;
  /**
   * The time and processor time when the disk last finished a commit or was idle. `diskIdleMs` is when it was
   * last idle.
   */
  private committed = { atMs: 0, processorMs: 0 };
  private diskIdleMs = 0;
  /**
   * Indexed by peer: the last tick at which its connection had no partly sent or received message, or the
   * peer was not alive.
   */
  private readonly linkIdleMs: number[] = [];
  /** The addresses that the pulse thread was last given. */
  private pulsed: readonly string[] = [];

  constructor(
    private readonly context: NodeContext,
    private readonly vitals: ProcessVitals,
    private readonly settings: Pick<ClusterSettings, 'requestTimeout' | 'hangTimeout'>,
    private readonly node: WatchedNode,
  ) {}

  onMessage(_type: number, peer: PeerId, body: FrameReader): boolean {
    const isBusy = body.u8() === 1;
    if (this.context.topology().alive[peer] === 1) this.context.progress.heard(peer, isBusy);
    return body.finished;
  }

  tick(_: number, now: number): void {
    const { store, progress } = this.context;
    const topology = this.context.topology();
    const processorMs = this.vitals.processorMs();
    const usedMs = processorMs - this.before.processorMs;
    if (usedMs >= SATURATED_MS) {
      progress.made();
      this.wasBusy ||= now - this.before.atMs >= LONG_TURN_MS;
    } else if (usedMs >= COMPUTING_MS && this.hasLongRunAdvanced) {
      // The run uses up this node's share of a busy machine, so answers wait for the processor. On another
      // node it would start anew, and do the same.
      this.wasBusy = true;
    }
    store.engine.tick();
    if (this.isDiskWorking(now, processorMs)) progress.made();
    this.watchLinks(topology, now);
    const { counters, bodies, batches } = store;
    const { continuedLoads } = bodies;
    this.before = { atMs: now, processorMs, loads: counters.loads, continuedLoads, batches };
    this.progressMs = progress.ownMs;
    this.aimPulses();
    if (now - this.reportedMs < REPORT_MS) return;
    // Report progress also while a peer is busy. A node that has just started cannot connect to that peer,
    // but may be waiting for it through this node. Such a report does not call this node busy, so its
    // receivers do not pass it on.
    const isPeerBusy = topology.peers.some((peer) => progress.isBusy(peer, REPORT_MS));
    if (progress.ownMs > this.reportedMs || isPeerBusy) this.report(topology);
  }

  /** Each turn of a long run counts as progress. One that waits for data has no turns. */
  private get hasLongRunAdvanced(): boolean {
    return this.node.coordinator.holds.current !== null && this.context.progress.ownMs > this.progressMs;
  }

  private isDiskWorking(now: number, processorMs: number): boolean {
    const { store } = this.context;
    const { isWriting } = store;
    const hasCommitted = store.batches > this.before.batches;
    const hasMoreWork = now - this.diskIdleMs >= OVERLOAD_MS;
    if (!isWriting) this.diskIdleMs = now;
    if (!isWriting || hasCommitted) this.committed = { atMs: now, processorMs };
    if (store.counters.loads - this.before.loads >= MANY_LOADS) return true;
    if (store.bodies.continuedLoads > this.before.continuedLoads) return true;
    const readMs = store.engine.readTicks * TICK_MS;
    if (readMs >= OVERLOAD_MS && this.isStallAwaited(readMs, now)) return true;
    if (!hasMoreWork || store.writeError !== null) return false;
    if (hasCommitted || !isWriting) return hasCommitted;
    const waitedMs = now - this.committed.atMs;
    if (processorMs - this.committed.processorMs >= DATABASE_SHARE * waitedMs) return true;
    return this.isStallAwaited(waitedMs, now);
  }

  /**
   * A sync or a read shows no progress until it ends, so it counts as work for `hang-timeout`. After that the
   * disk counts as stuck, unless the cluster may need it: a peer is down, or is waiting for its disk too.
   */
  private isStallAwaited(stallMs: number, now: number): boolean {
    const { requestTimeout, hangTimeout } = this.settings;
    if (stallMs < hangTimeout || now - this.context.progress.peersMs < requestTimeout()) return true;
    const { peers, alive } = this.context.topology();
    return peers.some((peer) => alive[peer] === 0);
  }

  private watchLinks({ peers, alive }: Topology, now: number): void {
    const { transport, progress } = this.context;
    for (const peer of peers) {
      if (alive[peer] === 0 || !transport.isHeldUp(peer)) this.linkIdleMs[peer] = now;
      else if (now - (this.linkIdleMs[peer] ?? 0) >= OVERLOAD_MS) progress.made();
    }
  }

  /** Nodes outside the ring get pulses too, because one may enter it while this node is in a long task. */
  private aimPulses(): void {
    const { connected } = this.node.members;
    if (connected.length === this.pulsed.length && connected.every((one, i) => one === this.pulsed[i]))
      return;
    this.pulsed = connected;
    this.vitals.pulseTo(connected);
  }

  private report({ peers, alive }: Topology): void {
    for (const peer of peers) {
      const out = alive[peer] === 1 ? this.context.transport.writer(peer, true) : undefined;
      if (out === undefined) continue;
      out.begin();
      out.u8(PeerMessageType.Progress);
      out.u8(this.wasBusy ? 1 : 0);
      out.end();
    }
    this.reportedMs = this.context.clock.elapsed();
    this.wasBusy = false;
  }
}
