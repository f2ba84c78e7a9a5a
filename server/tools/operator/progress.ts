/** The minimum interval between progress updates on a terminal. `LINE_EVERY_MS` applies to other outputs. */
const TERMINAL_EVERY_MS = 200;
const LINE_EVERY_MS = 5000;

/** Prints rate-limited progress: one overwritten line on a terminal, or successive lines elsewhere. */
export class ProgressLine {
  private shownMs = performance.now();

  constructor(private readonly out: NodeJS.WriteStream) {}

  show(line: string): void {
    const { isTTY } = this.out;
    if (performance.now() - this.shownMs < (isTTY ? TERMINAL_EVERY_MS : LINE_EVERY_MS)) return;
    this.shownMs = performance.now();
    this.out.write(isTTY ? `\r\x1b[K${line}` : `${line}\n`);
  }

  clear(): void {
    if (this.out.isTTY) this.out.write('\r\x1b[K');
  }
}
