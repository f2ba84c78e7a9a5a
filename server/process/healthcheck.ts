import type { Reply } from '../protocol/link/index.js';
import {
  call,
  diskNote,
  fieldsOf,
  isFit,
  missingCommand,
  NodeLink,
  type NodePort,
  type SeenMember,
  withImagePassword,
} from '../tools/operator/index.js';

const REPLY_WAIT_MS = 2000;

/**
 * Runs `ringkv health --ready`. Exits with 0 if the node can take clients and another node may be restarted,
 * and otherwise with 1. The node must be alone or in a formed cluster, not loading, in service, and pass
 * `isFit`.
 */
export async function checkReady(node: NodePort, password: string, user?: string): Promise<never> {
  setTimeout(() => process.exit(1), REPLY_WAIT_MS);
  const isFine = await isReady(node, password, user).catch(({ message }: Error) => {
    const missing = missingCommand(message);
    if (missing !== undefined) process.stderr.write(`ringkv: ${missing}\n`);
    return false;
  });
  process.exit(isFine ? 0 : 1);
}

/**
 * Whether the node is ready. Rejects if it is unreachable or not yet a member. Only commands that the node
 * answers locally are used, because its peers may be slow.
 */
async function isReady(node: NodePort, password: string, user?: string): Promise<boolean> {
  const link = await NodeLink.open(withImagePassword({ ...node, user, password }));
  const members = (await link.command('KV.NODES')) as readonly Reply[];
  const info = String(await link.command('INFO', 'server', 'persistence', 'ringkv'));
  sayIfFull(info);
  const uptime = /uptime_in_seconds:(\d+)/.exec(info);
  return !/^(loading:1|in_service:0)/m.test(info) && isFit(members.map(sightOf), Number(uptime?.[1]));
}

function sayIfFull(info: string): void {
  const note = diskNote(/^disk_full:1/m.test(info), Number(/^disk_full_slots:(\d+)/m.exec(info)?.[1] ?? 0));
  if (note !== null) process.stderr.write(`ringkv: ${note}\n`);
}

function sightOf(reply: Reply): SeenMember {
  const fields = fieldsOf(reply);
  return {
    state: String(fields.get('state')),
    filling: fields.get('filling') === 1,
    self: fields.get('self') === 1,
  };
}

/**
 * Runs `ringkv health`: sends PING, and exits with 0 if the node is alive, or else with 1. A node also counts
 * as alive if it needs a password, forbids or has renamed PING, or is still loading.
 */
export async function checkHealth(node: NodePort): Promise<never> {
  // The probe sends no secrets, so the node's certificate is not verified.
  const link = new NodeLink(call(node, false).setTimeout(REPLY_WAIT_MS));
  const [answer] = await link.pipeline([['PING']]);
  const text = answer instanceof Error ? answer.message : String(answer);
  if (text === 'PONG') sayIfFull(String((await link.pipeline([['INFO', 'persistence']]))[0]));
  process.exit(/^(PONG|NOAUTH|NOPERM|LOADING|ERR unknown command)/.test(text) ? 0 : 1);
}
