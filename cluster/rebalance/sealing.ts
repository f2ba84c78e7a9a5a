import { SLOTS } from '../../storage/values/index.js';
import type { StreamEnd } from '../healing/index.js';
import { type Level, majority, QUORUM, replicasNeeded, type Topology } from '../ring/index.js';
import { firstOf, type MigrationTask, type MigrationWorld, Patience } from './migration-task.js';

/** A live replica with which it came to nothing so often is done without, if the others are enough. */
const MAX_FAILURES = 5;
/** A replica that is without its own memory is asked again after so long, ms. */
const ASK_AGAIN_MS = 1000;
/** How often it is worked out whether that is so, ms. */
const LOOK_EVERY_MS = 500;

/** What was taken over from one of the replicas that have everything. */
class Source {
  /** Promises and proposals are asked for, or are not to be before that time, */
  isAsked = false;
  askAtMs = 0;
  /** and are on this node's disk. */
  isTaken = false;
  /** Slots whose data rows have not been compared since then. */
  readonly todo = new Set<number>();

  constructor(readonly identity: string) {}
}

/**
 * Makes sure that this node has all of the slots that come to it. Their replicas until now take nothing more in this phase that was begun while
 * they alone were the replicas; so of what they have taken, a replica that is known to be in this phase knows all it will ever know. And whatever is
 * written since goes to the new replicas as well.
 *
 * From each of enough replicas: first promises and proposals of the registers, then the data rows. In this order: a proposal that is settled in between
 * is found in the rows.
 *
 * How many are enough: as many as meet every acknowledged write and every majority; if some of them are gone for good, all that are left. And
 * all that are alive, since there may be writes at lower levels.
 *
 * Where the new ring has fewer replicas of a slot than the old one had (N falls, or there are fewer members than N), a majority of the new may have
 * been the minority of the old: there all of them make sure.
 */
export class Sealing implements MigrationTask {
  done = false;
  left: number;
  readonly total: number;
  private readonly slots: readonly number[];
  private readonly wanted: ReadonlySet<number>;
  private readonly sources = new Map<number, Source>();
  private readonly patience = new Patience();
  private busy = false;
  private syncing = false;
  private lookAtMs = Number.NEGATIVE_INFINITY;
  private elapsedMs = 0;

  constructor(private readonly world: MigrationWorld) {
    const topology = world.topology();
    const { self } = topology;
    this.slots = [...slotsToSeal(topology, self)];
    this.wanted = new Set(this.slots);
    // Who is lost for good is not asked, though somebody may be at its address again: with an empty disk, and never a memory to wait for.
    for (const slot of this.slots)
      for (const replica of topology.sources(slot))
        if (replica !== self && !topology.gone.has(replica)) this.sourceOf(replica).todo.add(slot);
    this.total = this.slots.length;
    this.left = this.total;
  }

  tick(elapsedMs: number): void {
    this.elapsedMs = elapsedMs;
    if (this.done) return;
    // It has to remember its own votes first.
    if (this.total > 0 && !this.world.voteRecovery.complete) return;
    this.forgetOthers();
    this.askAll();
    this.compareNext();
    if (elapsedMs >= this.lookAtMs) this.look();
  }

  /** A replica that may have forgotten something since it was asked is asked anew: compared now, what it has lost would not be missed. */
  private forgetOthers(): void {
    const { topology, identityOf } = this.world;
    for (const [peer, { identity }] of this.sources) {
      if (identity === identityOf(peer)) continue;
      const source = new Source(identityOf(peer));
      for (const slot of this.slots) if (topology().sources(slot).includes(peer)) source.todo.add(slot);
      this.sources.set(peer, source);
    }
  }

  private askAll(): void {
    for (const [peer, source] of this.sources) {
      if (source.isAsked || this.elapsedMs < source.askAtMs || !this.isSealed(peer)) continue;
      source.isAsked = true;
      this.world.voteRecovery.takeOver(
        peer,
        (slot) => this.wanted.has(slot),
        (isWhole) => {
          source.isTaken = isWhole;
          source.isAsked = isWhole;
          source.askAtMs = this.elapsedMs + ASK_AGAIN_MS;
        },
      );
    }
  }

  /** The replica is up, and takes nothing any more that was begun before. */
  private isSealed(peer: number): boolean {
    const topology = this.world.topology();
    return topology.alive[peer] === 1 && this.world.epochOf(peer) >= topology.epoch;
  }

  private compareNext(): void {
    if (this.busy) return;
    const { alive } = this.world.topology();
    const may = (peer: number): boolean => alive[peer] === 1 && this.patience.isOver(peer, this.elapsedMs);
    let best: number | undefined;
    for (const [peer, { isTaken, todo }] of this.sources) {
      if (!isTaken || todo.size === 0 || !may(peer)) continue;
      if (best === undefined || todo.size > this.sourceOf(best).todo.size) best = peer;
    }
    if (best === undefined) return;
    const peer = best;
    const { todo } = this.sourceOf(peer);
    const some = firstOf(todo, () => true);
    this.busy = this.world.streams.streamWith(peer, some, 'pull', (end) => this.ended(peer, todo, some, end));
  }

  private ended(peer: number, todo: Set<number>, slots: readonly number[], end: StreamEnd): void {
    this.busy = false;
    this.patience.ended(peer, end, this.elapsedMs);
    if (end.failure !== null) return;
    for (const slot of slots) todo.delete(slot);
    // What the replica could not read now, or this node not take, may be all there is of an acknowledged write. The other slots come first.
    for (const slot of end.slotsFailed) todo.add(slot);
    this.compareNext();
  }

  private look(): void {
    this.lookAtMs = this.elapsedMs + LOOK_EVERY_MS;
    let left = 0;
    for (const slot of this.slots) if (!this.isEnough(slot)) left++;
    this.left = left;
    if (left > 0 || this.syncing) return;
    if (this.total === 0) {
      this.done = true;
      return;
    }
    // What was taken over counts for a majority now: it has to outlast a loss of power.
    this.syncing = true;
    this.world.store.sync((error) => {
      this.syncing = false;
      this.done = error === null;
    });
  }

  private isEnough(slot: number): boolean {
    const topology = this.world.topology();
    const { self, alive } = topology;
    const replicas = topology.sources(slot);
    let known = 0;
    let able = 0;
    let isLiveMissing = false;
    for (const replica of replicas) {
      // One that only is away may have taken writes that nobody else has.
      if (topology.gone.has(replica)) continue;
      able++;
      const source = replica === self ? undefined : this.sourceOf(replica);
      const isKnown = source === undefined || (source.isTaken && !source.todo.has(slot));
      if (isKnown) known++;
      else if (alive[replica] === 1 && this.patience.failuresOf(replica) < MAX_FAILURES) isLiveMissing = true;
    }
    if (isLiveMissing) return false;
    return known >= sourcesNeeded(replicas.length, able, this.world.writeQuorum());
  }

  private sourceOf(peer: number): Source {
    let source = this.sources.get(peer);
    if (source === undefined) {
      source = new Source(this.world.identityOf(peer));
      this.sources.set(peer, source);
    }
    return source;
  }
}

/** Of so many replicas, of which `able` are not gone for good, those that have to tell what they have. */
function sourcesNeeded(replicas: number, able: number, writeQuorum: Level): number {
  const written = replicasNeeded(writeQuorum, replicas, QUORUM);
  return Math.min(able, Math.max(majority(replicas), replicas - written + 1));
}

/** The replicas that are away and without which some slot cannot be sealed: they have to come back, or to be declared lost. */
export function replicasMissed(topology: Topology, writeQuorum: Level): readonly number[] {
  const { alive, gone, peers } = topology;
  const away = peers.filter((peer) => alive[peer] === 0 && !gone.has(peer));
  if (away.length === 0) return away;
  const missed = new Set<number>();
  for (let slot = 0; slot < SLOTS; slot++) {
    const replicas = topology.sources(slot);
    const targets = topology.targets(slot);
    if (!replicas.some((replica) => away.includes(replica))) continue;
    if (!targets.some((target) => mayLack(replicas, targets, target))) continue;
    const able = replicas.filter((replica) => !gone.has(replica));
    const live = able.filter((replica) => !away.includes(replica));
    if (live.length >= sourcesNeeded(replicas.length, able.length, writeQuorum)) continue;
    for (const replica of able) if (away.includes(replica)) missed.add(replica);
  }
  return [...missed].sort((a, b) => a - b);
}

/** Whether that one of a slot's new replicas may not have all of it. */
function mayLack(sources: Uint16Array, targets: Uint16Array, target: number): boolean {
  return targets.length < sources.length || !sources.includes(target);
}

/** Slots of which the member is to be a replica, and that it may not have all of. */
export function* slotsToSeal(topology: Topology, member: number): Generator<number> {
  for (let slot = 0; slot < SLOTS; slot++) {
    const targets = topology.targets(slot);
    if (targets.includes(member) && mayLack(topology.sources(slot), targets, member)) yield slot;
  }
}
