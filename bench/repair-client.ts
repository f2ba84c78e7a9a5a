import type { RingNode } from '../compat-tests/harness/servers.js';

/** What a repair took, with all peers together. */
export interface Repair {
  readonly seconds: number;
  /** A figure of the reply to `KV.REPAIR`. */
  sum(name: string): number;
}

/** Has the node repair all that it has, and waits for that: without end, or so long. */
export async function repairAll(node: RingNode, patienceMs = 0): Promise<Repair> {
  const connection = await node.connect();
  const began = performance.now();
  const reply = await connection.command('KV.REPAIR', 'ALL', 'WAIT', String(patienceMs));
  const seconds = (performance.now() - began) / 1000;
  connection.close();
  if (!reply.includes('$5\r\nstate\r\n$4\r\ndone\r\n')) throw new Error(`the repair failed: ${reply}`);
  const figures = (name: string): RegExpMatchArray[] => [
    ...reply.matchAll(new RegExp(`\\r\\n${name}\\r\\n:(\\d+)`, 'g')),
  ];
  return { seconds, sum: (name) => figures(name).reduce((sum, [, figure]) => sum + Number(figure), 0) };
}
