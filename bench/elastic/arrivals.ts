/**
 * Requests that come whether or not earlier ones are answered, as those of many independent users do: so many
 * a second on average, at chance intervals. Each is told when it was due, and what it waits counts from then.
 * (Clients that wait for their answers ask less of a server that stalls, and so leave out of the figures what
 * they would have waited for: "coordinated omission".)
 */
export class Arrivals {
  private timer: NodeJS.Timeout;
  private nextMs = performance.now();

  constructor(
    private readonly perSecond: number,
    private readonly arrive: (dueMs: number) => void,
  ) {
    this.timer = setTimeout(this.run, 1);
  }

  stop(): void {
    clearTimeout(this.timer);
  }

  private readonly run = (): void => {
    const now = performance.now();
    while (this.nextMs <= now) {
      this.arrive(this.nextMs);
      this.nextMs += (-1000 * Math.log(1 - Math.random())) / this.perSecond;
    }
    this.timer = setTimeout(this.run, 1);
  };
}
