// Records with strace what a process does to the files of one folder.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { basename, dirname } from 'node:path';

/** In a sync, the name `FOLDER` stands for the folder itself. */
export const FOLDER = '.';

export type FileEvent =
  | { readonly op: 'open'; readonly name: string; readonly truncates: boolean }
  /** Without `at`, the bytes are appended. */
  | { readonly op: 'write'; readonly name: string; readonly bytes: Buffer; readonly at: number | undefined }
  | { readonly op: 'truncate'; readonly name: string; readonly size: number }
  | { readonly op: 'rename'; readonly name: string; readonly to: string }
  | { readonly op: 'unlink'; readonly name: string }
  /** A sync covers what was done before it began, and counts when it has ended. */
  | { readonly op: 'sync begins' | 'sync ends'; readonly name: string; readonly thread: string }
  /** The process wrote this to its standard output. */
  | { readonly op: 'say'; readonly text: string };

/** A question mark lets strace skip a call that the architecture lacks. */
const CALLS =
  '?open,openat,write,pwrite64,ftruncate,fsync,fdatasync,?rename,?renameat,renameat2,?unlink,unlinkat';
const UNFINISHED = ' <unfinished ...>';

export function hasStrace(): boolean {
  return spawnSync('strace', ['-V']).status === 0;
}

/** Runs Node.js with these arguments until it ends. `folder` must be a path without symbolic links. */
export async function trace(folder: string, args: readonly string[]): Promise<FileEvent[]> {
  const output = `${folder}.trace`;
  const flags = ['-f', '--seccomp-bpf', '-qq', '-y', '-xx', '-s', `${64 << 20}`, '-e', `trace=${CALLS}`];
  // With io_uring, Node.js would write without system calls.
  const env = { ...process.env, UV_USE_IO_URING: '0' };
  const child = spawn('strace', [...flags, '-o', output, process.execPath, ...args], { env });
  let errors = '';
  child.stdout.resume();
  child.stderr.on('data', (text) => (errors += text));
  const [code] = await once(child, 'close');
  if (code !== 0) throw new Error(`the traced process ended with ${code}: ${errors}`);
  const lines = readFileSync(output, 'latin1').split('\n');
  rmSync(output);
  return [...eventsIn(lines, folder)];
}

function* eventsIn(lines: readonly string[], folder: string): Generator<FileEvent> {
  // strace splits the line of a call if another thread makes a call meanwhile.
  const begun = new Map<string, string>();
  for (const line of lines) {
    const [head, thread, resumed] = /^(\d+) +(<\.\.\. \w+ resumed>)?/.exec(line) ?? [];
    if (head === undefined) continue;
    const call = (resumed ? begun.get(thread) : '') + line.slice(head.length);
    const synced = /^f(data)?sync\(/.test(call) ? nameIn(folder, textsIn(call)[0]) : undefined;
    if (synced !== undefined && !resumed) yield { op: 'sync begins', name: synced, thread };
    const result = Number.parseInt(call.slice(call.lastIndexOf(' = ') + 3), 10);
    if (call.endsWith(UNFINISHED)) begun.set(thread, call.slice(0, -UNFINISHED.length));
    else if (result >= 0 && synced !== undefined) yield { op: 'sync ends', name: synced, thread };
    else if (result >= 0) yield* changeBy(call, result, folder);
  }
}

function changeBy(call: string, result: number, folder: string): FileEvent[] {
  const kind = call.slice(0, call.indexOf('('));
  const [path, second] = textsIn(call);
  if (call.startsWith('write(1<')) return [{ op: 'say', text: `${second}` }];
  const name = nameIn(folder, path);
  if (name === undefined || name === FOLDER) return [];
  const lastNumber = Number.parseInt(call.slice(call.lastIndexOf(', ') + 2), 10);
  if (kind.startsWith('open'))
    return call.includes('O_CREAT') ? [{ op: 'open', name, truncates: call.includes('O_TRUNC') }] : [];
  if (kind.startsWith('rename')) return [{ op: 'rename', name, to: basename(`${second}`) }];
  if (kind.startsWith('unlink')) return [{ op: 'unlink', name }];
  if (kind === 'ftruncate') return [{ op: 'truncate', name, size: lastNumber }];
  const at = kind === 'pwrite64' ? lastNumber : undefined;
  return [{ op: 'write', name, bytes: second.subarray(0, result), at }];
}

/** Returns a call's strings and the paths of its descriptors, which strace prints in hexadecimal. */
function textsIn(call: string): Buffer[] {
  const parts = call.replace(/AT_FDCWD<[^>]*>/g, '').split(/["<>]/);
  return parts.flatMap((part) =>
    part.startsWith('\\x') ? [Buffer.from(part.replaceAll('\\x', ''), 'hex')] : [],
  );
}

function nameIn(folder: string, path: Buffer | undefined): string | undefined {
  if (`${path}` === folder) return FOLDER;
  return dirname(`${path}`) === folder ? basename(`${path}`) : undefined;
}
