import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';

/** Runs the shell blocks of a page on a server. Returns their output, and what their comments promise. */
export async function runExample(page: string, port: number): Promise<[printed: string, promised: string]> {
  const example = readFileSync(page, 'utf8')
    .match(/(?<=```sh\n).*?(?=```)/gs)!
    .join('');
  const script = example.replaceAll('redis-cli', `redis-cli -p ${port}`);
  const { stdout } = await promisify(execFile)('sh', ['-ec', script]);
  return [stdout.trim().replace(/\s+/g, ' '), example.match(/(?<= # ).*/g)!.join(' ')];
}
