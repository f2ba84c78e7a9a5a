import { TestProcess } from '../harness/process.js';
import { MAIN } from '../harness/servers.js';

export interface Ended {
  readonly code: number | null;
  readonly said: string;
}

/** Starts a line of the shell in which `ringkv` is this build. */
export function started(line: string, env: Record<string, string> = {}): TestProcess {
  const script = `ringkv() { exec ${process.execPath} ${MAIN} "$@"; }; ${line}`;
  return new TestProcess('sh', ['-c', script], { RINGKV_REQUIREPASS: '', ...env });
}

export async function ran(line: string, env?: Record<string, string>): Promise<Ended> {
  const program = started(line, env);
  return { code: await program.ended(), said: program.output };
}

/** What it said. Rejects unless it ends with 0. */
export async function succeeded(line: string, env?: Record<string, string>): Promise<string> {
  const { code, said } = await ran(line, env);
  if (code !== 0) throw new Error(`${line} ended with ${code}:\n${said}`);
  return said;
}
