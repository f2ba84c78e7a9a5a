import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, totalmem } from 'node:os';

export const RESULTS = 'bench/RESULTS.md';

/** Replaces one benchmark's section of the results page. */
export function savePart(section: string, figures: string): void {
  writeFileSync(RESULTS, withSection(readFileSync(RESULTS, 'utf8'), section, figures, origin()));
}

/**
 * The page with new figures between `<!-- section -->` and `<!-- /section -->`. They begin with the machine
 * and the commit, unless the page names the same before its first heading.
 */
export function withSection(page: string, section: string, figures: string, measuredOn: string): string {
  const begin = `<!-- ${section} -->`;
  const from = page.indexOf(begin);
  const to = page.indexOf(`<!-- /${section} -->`, from);
  if (from < 0 || to < 0) throw new Error(`${RESULTS} has no section ${section}`);
  const [introduction] = page.split('\n## ');
  const note = introduction.includes(` ${measuredOn}`) ? '' : `${measuredOn}\n\n`;
  return `${page.slice(0, from)}${begin}\n${note}${figures}\n${page.slice(to)}`;
}

/** The page without any figures, for a new run. */
export function emptied(page: string, measuredOn: string): string {
  return page
    .replace(/^Measured on .*/m, `Measured on ${measuredOn}`)
    .replace(/(<!-- (\S+) -->\n).*?(<!-- \/\2 -->)/gs, '$1$3');
}

/** The arguments of each `npm run bench` that the page names below its first heading. */
export function commandsOf(page: string): string[][] {
  return Array.from(page.slice(page.indexOf('\n## ')).matchAll(/`npm run bench -- ([^`]+)`/g), ([, line]) =>
    Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word),
  );
}

export function origin(): string {
  const commit = spawnSync('git', ['rev-parse', '--short=8', 'HEAD'], { encoding: 'utf8' }).stdout?.trim();
  const [cpu] = cpus();
  const memory = Math.round(totalmem() / 2 ** 30);
  const machine = `${cpus().length} cores (${cpu.model.trim()}), ${memory} GiB, Node.js ${process.version}`;
  return `${machine}, commit \`${commit || 'unknown'}\`.`;
}

/** A line of a Markdown table. */
export function row(cells: readonly (string | number)[]): string {
  return `| ${cells.join(' | ')} |`;
}

/** Its first two lines. */
export function head(names: readonly string[]): string {
  return `${row(names)}\n|${'---|'.repeat(names.length)}`;
}

export function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

export function table(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head(heads), ...rows.map(row)].join('\n');
}

export function whole(figure: number): string {
  return Math.round(figure).toLocaleString('en');
}

/** What a program says line by line while it measures, and saves at the end. */
export class Report {
  private readonly lines: string[] = [];

  say(line: string): void {
    this.lines.push(line);
    say(line);
  }

  /** Begins a table. */
  head(...names: readonly string[]): void {
    this.say(head(names));
  }

  row(...cells: readonly (string | number)[]): void {
    this.say(row(cells));
  }

  save(section: string): void {
    savePart(section, this.lines.join('\n'));
  }
}
