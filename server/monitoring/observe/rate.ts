/** As many as Redis has. */
const SAMPLES = 16;

/** How much a counter goes up in a second, on average over its last samples. */
export class Rate {
  private readonly samples: number[] = [];
  private sampled = 0;
  private sampledAt = 0;

  /** `now`: ms of a clock that only goes on. */
  sample(counter: number, now: number): void {
    if (this.sampledAt > 0) {
      this.samples.push(((counter - this.sampled) * 1000) / (now - this.sampledAt));
      if (this.samples.length > SAMPLES) this.samples.shift();
    }
    this.sampled = counter;
    this.sampledAt = now;
  }

  /** The counter begins again at 0. */
  reset(): void {
    this.sampled = 0;
  }

  get perSecond(): number {
    const { samples } = this;
    return samples.length === 0 ? 0 : samples.reduce((sum, rate) => sum + rate, 0) / samples.length;
  }
}
