import { SLOTS } from '../../../storage/values/index.js';
import { liveVoters, type Topology } from '../../ring/index.js';
import { lacksWriters } from '../../rpc/index.js';

/** Some slots, as ascending ranges. */
export class SlotRanges {
  static readonly ALL: SlotRanges = new SlotRanges([0, SLOTS]);

  /** `bounds` has the first slot of each range, and the slot behind it. */
  private constructor(private readonly bounds: number[]) {}

  static parse(text: string): SlotRanges {
    return new SlotRanges(text.split(',').map(Number));
  }

  get text(): string {
    return this.bounds.join();
  }

  get first(): number {
    return this.bounds[0];
  }

  has(slot: number): boolean {
    const { bounds } = this;
    let passed = 0;
    for (let end = bounds.length; passed < end; ) {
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

  /** Splits the slots by the node that coordinates them. */
  byLeader(topology: Topology): SlotRanges[] {
    const parts = new Map<number, number[]>();
    this.forEachRun(topology, (first, end) => {
      const bounds = parts.get(topology.firstLive[first]) ?? [];
      parts.set(topology.firstLive[first], bounds);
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
      (slot) => liveVoters(topology, slot) >= topology.majorityOf(slot) && !lacksWriters(topology, slot),
    );
  }

  private forEachRun(topology: Topology, visit: (first: number, end: number) => void): void {
    const { bounds } = this;
    const width = topology.alone ? SLOTS : Math.min(topology.shardWidth, topology.rangeWidth);
    for (let i = 0; i < bounds.length; i += 2)
      for (let first = bounds[i]; first < bounds[i + 1]; ) {
        const end = Math.min(bounds[i + 1], first - (first % width) + width);
        visit(first, end);
        first = end;
      }
  }
}
