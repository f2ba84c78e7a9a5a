import { type CpuInfo, cpus } from 'node:os';
import { performance } from 'node:perf_hooks';

/** How busy all processors of the machine were since the last call. Those that wait for the disk are not. */
class ProcessorMeter {
  private before = { idle: 0, all: 0 };

  constructor(private readonly look: () => readonly Pick<CpuInfo, 'times'>[]) {}

  read(): number {
    let idle = 0;
    let all = 0;
    for (const { times } of this.look()) {
      idle += times.idle;
      all += times.user + times.nice + times.sys + times.irq + times.idle;
    }
    const { before } = this;
    this.before = { idle, all };
    return all === before.all ? 0 : 1 - (idle - before.idle) / (all - before.all);
  }
}

/**
 * How much of the time between two calls there was nothing left of: 0 to 1. A node has one thread for all
 * that it decides, so that may be full while the machine has time; and a machine may be full of others while
 * the thread still rests now and then.
 */
export function busyMeter(look: () => readonly Pick<CpuInfo, 'times'>[] = cpus): () => number {
  const processors = new ProcessorMeter(look);
  let loop = performance.eventLoopUtilization();
  processors.read();
  return () => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, loop);
    loop = now;
    return Math.max(utilization, processors.read());
  };
}
