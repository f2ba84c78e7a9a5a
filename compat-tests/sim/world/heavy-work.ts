import type { StorageEngine, WriteBatch } from '../../../storage/engine/engine.js';

/** What a heavy command costs a node, each time, in whole ms. */
export interface Costs {
  /** To run the command. */
  readonly run: number;
  /** To read a message that carries its value: a forward, a proposal, a copy. */
  readonly receive: number;
  /** To write a row that holds its value: when it accepts a proposal, and when it applies one. */
  readonly store: number;
}

const MARK = '<heavy ';
const COSTS = /<heavy (?<run>\d+) (?<receive>\d+) (?<store>\d+)>/;

/** A short value that stands for a huge one. Its costs fall on whichever node handles it. */
export function heavyValue({ run, receive, store }: Costs): string {
  return `${MARK}${run} ${receive} ${store}>`;
}

/** Charges one process for the heavy values that it handles. */
export class HeavyWork {
  constructor(private readonly spend: (ms: number, what: string) => void) {}

  charge(stage: keyof Costs, bytes: Buffer | string): void {
    const ms = costOf(stage, bytes);
    if (ms > 0) this.spend(ms, `to ${stage} a heavy value`);
  }

  charging(engine: StorageEngine): StorageEngine {
    const batch = engine.batch.bind(engine);
    engine.batch = () => this.chargingBatch(batch());
    return engine;
  }

  private chargingBatch(batch: WriteBatch): WriteBatch {
    return {
      put: (key, value) => {
        this.charge('store', value);
        batch.put(key, value);
      },
      del: (key) => batch.del(key),
      get length() {
        return batch.length;
      },
      write: (sync, done) => batch.write(sync, done),
    };
  }
}

function costOf(stage: keyof Costs, bytes: Buffer | string): number {
  return bytes.includes(MARK) ? Number(COSTS.exec(bytes.toString('latin1'))?.groups?.[stage] ?? 0) : 0;
}
