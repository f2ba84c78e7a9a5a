import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { Arrivals } from '../elastic/arrivals.js';
import { filledKey } from '../fill.js';
import { CLIENTS, ROW_SECONDS, repeatFor } from '../measure.js';

/** The load runs for so long before it is measured, and as long again to find the usual latency. */
const USUAL_MS = 15_000;

export interface DataSet {
  readonly keys: number;
  readonly bytes: number;
}

/** Clients that read and overwrite random keys, at half the rate that the first build can serve. */
export class HalfLoad {
  /** It is found once, so that all builds get the same load. */
  private perSecond: number | undefined;

  constructor(private readonly data: DataSet) {}

  /** Runs `copy` under this load. Rejects if a request has failed. */
  async beside(port: number, copy: () => Promise<Record<string, number>>): Promise<Record<string, number>> {
    const clients = Array.from({ length: CLIENTS }, () => new Redis(port, '127.0.0.1'));
    const value = randomBytes(this.data.bytes);
    const errors: Error[] = [];
    const times: number[] = [];
    let sent = 0;
    const request = async (dueMs: number): Promise<void> => {
      const client = clients[sent++ % CLIENTS];
      const key = filledKey(Math.floor(Math.random() * this.data.keys));
      await (Math.random() < 0.5 ? client.get(key) : client.set(key, value)).catch((error) =>
        errors.push(error),
      );
      times.push(performance.now() - dueMs);
    };
    const saturate = async (): Promise<number> => {
      await Promise.all(clients.map(() => repeatFor(ROW_SECONDS, () => request(0))));
      return times.splice(0).length / ROW_SECONDS;
    };
    await saturate();
    const most = await saturate();
    this.perSecond ??= most / 2;
    const arrivals = new Arrivals(this.perSecond, request);
    try {
      await pause(USUAL_MS);
      times.length = 0;
      await pause(USUAL_MS);
      const usual = p99Of(times.splice(0));
      const figures = await copy();
      if (errors.length > 0) throw errors[0];
      return {
        ...figures,
        'requests/s': this.perSecond,
        'usual p99, ms': usual,
        'p99 meanwhile, ms': p99Of(times),
      };
    } finally {
      arrivals.stop();
      for (const client of clients) client.disconnect();
    }
  }
}

function p99Of(times: readonly number[]): number {
  return Float64Array.from(times).sort()[Math.floor(0.99 * times.length)];
}
