import { SLOTS } from '../../../storage/values/index.js';
import { countLiveVoters, type Topology } from '../../ring/index.js';
import { disksPreventCatchUp } from '../../rpc/index.js';

/** Some slots, as ascending ranges. */
export class SlotRanges {
  static readonly ALL: SlotRanges = new SlotRanges([0, SLOTS]);

  /** A leader is asked for the same slots again and again, and need not make their `marks` each time. */
  private static lastParsed = SlotRanges.ALL;

  private written: string | undefined;
  private marked: Uint8Array | undefined;
  private listed: number[] | undefined;

  /** `bounds` has the first slot of each range, and the slot behind it. */
  private constructor(private readonly bounds: number[]) {}

  static parse(text: string): SlotRanges {
    if (text === SlotRanges.ALL.text) return SlotRanges.ALL;
    if (text !== SlotRanges.lastParsed.text)
      SlotRanges.lastParsed = new SlotRanges(text.split(',').map(Number));
    return SlotRanges.lastParsed;
  }

  static between(first: number, end: number): SlotRanges {
    return new SlotRanges([first, end]);
  }

  /** Reverses `marks`. */
  static of(marks: Uint8Array): SlotRanges {
    const bounds: number[] = [];
    for (let at = marks.indexOf(1); at >= 0; at = marks.indexOf(1 - (bounds.length % 2), at)) bounds.push(at);
    return new SlotRanges(bounds.length % 2 === 0 ? bounds : [...bounds, SLOTS]);
  }

  /** By slot, 1 if it is one of these. */
  get marks(): Uint8Array {
    if (this.marked !== undefined) return this.marked;
    const { bounds } = this;
    this.marked = new Uint8Array(SLOTS);
    for (let i = 0; i < bounds.length; i += 2) this.marked.fill(1, bounds[i], bounds[i + 1]);
    return this.marked;
  }

  get list(): readonly number[] {
    if (this.listed !== undefined) return this.listed;
    const { bounds } = this;
    this.listed = [];
    for (let i = 0; i < bounds.length; i += 2)
      for (let slot = bounds[i]; slot < bounds[i + 1]; slot++) this.listed.push(slot);
    return this.listed;
  }

  get length(): number {
    return this.bounds.reduce((sum, bound, i) => sum + (i % 2 === 0 ? -bound : bound), 0);
  }

  get text(): string {
    this.written ??= this.bounds.join();
    return this.written;
  }

  get first(): number {
    return this.bounds[0];
  }

  /** The slot behind the first range. */
  get firstEnd(): number {
    return this.bounds[1];
  }

  has(slot: number): boolean {
    const { bounds } = this;
    let passed = 0;
    for (let end = bounds.length; passed < end;) {
      const middle = (passed + end) >>> 1;
      if (bounds[middle] <= slot) passed = middle + 1;
      else end = middle;
    }
    return passed % 2 === 1;
  }

  /** Returns slots that stand for all: each other slot has the register and the replicas of one of them. */
  samples(topology: Topology): number[] {
    const slots: number[] = [];
    this.forEachRun(topology, (first) => slots.push(first));
    return slots;
  }

  /** Returns the shards that have any of these slots. */
  shards(topology: Topology): number[] {
    return [...new Set(this.samples(topology).map((slot) => topology.shardOf(slot)))];
  }

  /** Splits the slots by the node that leads them. */
  byLeader(topology: Topology, leaderAt: (slot: number) => number): SlotRanges[] {
    const parts = new Map<number, number[]>();
    this.forEachRun(topology, (first, end) => {
      const bounds = parts.get(leaderAt(first)) ?? [];
      parts.set(leaderAt(first), bounds);
      if (bounds.at(-1) === first) bounds[bounds.length - 1] = end;
      else bounds.push(first, end);
    });
    return Array.from(parts.values(), (bounds) => new SlotRanges(bounds));
  }

  areHeld(topology: Topology): boolean {
    return this.samples(topology).every((slot) => topology.isReplica[slot] === 1);
  }

  haveMajority(topology: Topology): boolean {
    return this.samples(topology).every(
      (slot) =>
        countLiveVoters(topology, slot) >= topology.majorityOf(slot) && !disksPreventCatchUp(topology, slot),
    );
  }

  private forEachRun(topology: Topology, visit: (first: number, end: number) => void): void {
    const { bounds } = this;
    const width = topology.alone ? SLOTS : Math.min(topology.shardWidth, topology.rangeWidth);
    for (let i = 0; i < bounds.length; i += 2)
      for (let first = bounds[i]; first < bounds[i + 1];) {
        const end = Math.min(bounds[i + 1], first - (first % width) + width);
        visit(first, end);
        first = end;
      }
  }
}
