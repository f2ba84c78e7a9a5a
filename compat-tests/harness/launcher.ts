import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Programs by name: the source file, from the project's folder, and a summary. */
export type Programs = Readonly<Record<string, readonly [source: string, summary: string]>>;

/**
 * Carries out `npm run SCRIPT -- NAME ARGUMENTS`. The program runs in this process, so it gets the signals,
 * and sees `process.argv` as if Node.js had started it. Without a name the programs are listed; an unknown
 * name is an error.
 */
export async function launch(script: string, programs: Programs, argv: readonly string[]): Promise<void> {
  const [name, ...rest] = argv;
  if (name === undefined || name === '--help') {
    process.stdout.write(usage(script, programs));
  } else if (Object.hasOwn(programs, name)) {
    const path = resolve('dist', programs[name][0].replace(/\.ts$/, '.js'));
    process.argv.splice(1, process.argv.length, path, ...rest);
    await import(pathToFileURL(path).href);
  } else {
    process.stderr.write(`Unknown name: ${name}\n${usage(script, programs)}`);
    process.exitCode = 1;
  }
}

function usage(script: string, programs: Programs): string {
  const lines = Object.entries(programs).map(([name, [, summary]]) => `  ${name.padEnd(13)}${summary}\n`);
  return `Usage: npm run ${script} -- NAME [ARGUMENTS]\n\n${lines.join('')}`;
}
