import type { RespConnection } from '../harness/connection.js';

export type Command = readonly string[];

export interface Server {
  connect(): Promise<RespConnection>;
  command(...argv: string[]): Promise<string>;
}

/** Where a scene is played: its clients connect to `entry`. Redis is a cluster of one. */
export interface Place {
  readonly entry: Server;
  readonly nodes: readonly Server[];
}

/** In front of a script, it makes that a long one while `busy-reply-threshold` is 1. */
export const SPIN = 'for i = 1, 1e6 do end ';

/** Every key is in one slot, which a script of a sharded cluster needs. */
export function script(body: string, command = 'EVAL'): Command {
  return [command, body, '1', '{t}declared'];
}

export async function onAll({ nodes }: Place, ...argv: string[]): Promise<string[]> {
  return Promise.all(nodes.map((node) => node.command(...argv)));
}

/** The replies, each beside its command. */
export async function play(client: RespConnection, commands: readonly Command[]): Promise<string[]> {
  const told: string[] = [];
  for (const argv of commands) told.push(`${argv.join(' ')} -> ${await client.command(...argv)}`);
  return told;
}

/**
 * Counts of `commandstats` and `errorstats`, summed over the nodes, without the commands that a scene is set
 * up with.
 */
export async function counts(place: Place): Promise<Record<string, number>> {
  const sums: Record<string, number> = {};
  const text = (await onAll(place, 'INFO', 'commandstats', 'errorstats')).join('');
  for (const [, name, fields] of text.matchAll(/^((?:cmd|error)stat_(?!config|info|acl)\S+):(.*)/gm))
    for (const [, field, count] of fields.matchAll(/\b(\w*calls|count)=(\d+)/g))
      sums[`${name} ${field}`] = (sums[`${name} ${field}`] ?? 0) + Number(count);
  return sums;
}
