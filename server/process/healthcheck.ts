import {
  call,
  fieldsOf,
  isFit,
  missingCommand,
  NodeLink,
  type NodePort,
  type Reply,
  type SeenMember,
  withImagePassword,
} from '../cli/operator/index.js';

const PATIENCE_MS = 2000;

/**
 * `ringkv health --ready`: whether clients may be sent to the node, and the next one be restarted: it is
 * alone, or a member of a cluster that has formed, loads no files, is in service, and `isFit`. Ends the
 * process with 0 or 1.
 */
export async function checkReady(node: NodePort, password: string, user?: string): Promise<never> {
  setTimeout(() => process.exit(1), PATIENCE_MS);
  const isFine = await isReady(node, password, user).catch(({ message }: Error) => {
    const missing = missingCommand(message);
    if (missing !== undefined) process.stderr.write(`ringkv: ${missing}\n`);
    return false;
  });
  process.exit(isFine ? 0 : 1);
}

/**
 * Rejects when the node cannot be asked, or is not a member yet. It answers by itself: others may be slow.
 */
async function isReady(node: NodePort, password: string, user?: string): Promise<boolean> {
  const link = await NodeLink.open(withImagePassword({ ...node, user, password }));
  const members = (await link.command('KV.NODES')) as readonly Reply[];
  const info = String(await link.command('INFO', 'server', 'persistence', 'ringkv'));
  const uptime = /uptime_in_seconds:(\d+)/.exec(info);
  return !/^(loading:1|in_service:0)/m.test(info) && isFit(members.map(sightOf), Number(uptime?.[1]));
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
 * `ringkv health`: asks a node for PING; one that wants a password, forbids or has renamed PING or cannot
 * serve yet is alive too. Ends the process with 0 or 1.
 */
export function checkHealth(node: NodePort): Promise<void> {
  return new Promise(() => {
    // It tells the node nothing, so whoever answers may.
    const socket = call(node, false, () => socket.write('PING\r\n'));
    socket.setTimeout(PATIENCE_MS, () => process.exit(1));
    socket.on('error', () => process.exit(1));
    socket.on('close', () => process.exit(1));
    socket.on('data', (reply) =>
      process.exit(
        /^(\+PONG|-NOAUTH|-NOPERM|-LOADING|-ERR unknown command)/.test(reply.toString('latin1')) ? 0 : 1,
      ),
    );
  });
}
