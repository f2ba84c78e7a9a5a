import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** A wall clock that a test can set. The monotonic clocks run on, as they do when a time source is wrong. */
export class WallClock {
  /** The Node.js processes that start with these variables share the clock. */
  readonly environment: Readonly<Record<string, string>>;
  private readonly offsetPath: string;

  constructor(folder: string) {
    this.offsetPath = join(folder, 'clock-offset');
    const preload = join(folder, 'wall-clock.cjs');
    writeFileSync(this.offsetPath, new Float64Array(1));
    // Every reading goes to the file, so that all processes jump at the same moment.
    writeFileSync(
      preload,
      `const { openSync, readSync } = require('node:fs');
const [file, offset, { now }] = [openSync(${JSON.stringify(this.offsetPath)}), new Float64Array(1), Date];
Date.now = () => {
  readSync(file, offset, 0, offset.byteLength, 0);
  return now() + offset[0];
};`,
    );
    this.environment = { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
  }

  /** Sets the clock so many ms ahead of the true time. 0 corrects it. */
  setAhead(ms: number): void {
    writeFileSync(this.offsetPath, Float64Array.of(ms), { flag: 'r+' });
  }
}
