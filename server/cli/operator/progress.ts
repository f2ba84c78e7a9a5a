/** Progress is shown so often on a terminal, and elsewhere, ms. */
const TERMINAL_EVERY_MS = 200;
const LINE_EVERY_MS = 5000;

/** A line that is overwritten on a terminal, and lines elsewhere. */
export class Progress {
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
