import type { Reply } from '../../protocol/link/index.js';
import { fieldsOf } from './ring-view.js';
import { columns, promisesText } from './tables.js';

/** What Dynamo mode changes besides the commands that it makes the cluster refuse. */
export const DYNAMO_WEAKENS = [
  `In Dynamo mode, writes at QUORUM are ${promisesText({ mode: 'sharded' })}.`,
  'While a coordinator changes, two INCRs may get one number, and two LPOPs one element. Level SERIAL prevents this.',
  `After \`ringkv shard --consensus\` they are ${promisesText({ mode: 'sharded', serialWrites: true })}.`,
].join('\n');

/** `prefix` is a `slot-prefixes` pattern that would put the command's keys into one slot, or empty. */
interface Use {
  readonly command: string;
  readonly keys: string;
  readonly prefix: string;
}

/** The reply of KV.SHARD CHECK ALL. */
export interface ShardCheck {
  readonly mode: string;
  /** The commands that a sharded cluster would refuse. */
  readonly refused: readonly Use[];
  /** False if the list reached its size limit, so that more commands may be affected. */
  readonly complete: boolean;
  readonly slotPrefixes: string;
  /** The next number of replicas that survives one more failure. Version 0.28 does not tell it. */
  readonly saferReplicas?: number;
  /** The reason why `ringkv shard` would be refused, if there is one. */
  readonly objection?: string;
}

export function shardCheck(reply: Reply): ShardCheck {
  const fields = fieldsOf(reply);
  return {
    mode: String(fields.get('mode')),
    refused: (fields.get('refused') as readonly Reply[]).map(fieldsOf).map((one) => ({
      command: String(one.get('command')),
      keys: String(one.get('keys')),
      prefix: String(one.get('prefix')),
    })),
    complete: Number(fields.get('complete')) === 1,
    slotPrefixes: String(fields.get('slot-prefixes')),
    ...(fields.has('safer-replicas') && { saferReplicas: Number(fields.get('safer-replicas')) }),
    ...(fields.has('objection') && { objection: String(fields.get('objection')) }),
  };
}

/** Formats the output of `ringkv shard --check`. */
export function shardCheckText(check: ShardCheck): string {
  const { mode, refused, complete, slotPrefixes, saferReplicas = 'COUNT', objection } = check;
  if (mode === 'sharded') return 'the cluster is sharded already';
  if (refused.length === 0)
    return objection ?? 'no client has sent a command that a sharded cluster would refuse';
  const rows = refused.map(({ command, keys, prefix }) => [command, keys, prefix || 'none']);
  const lines = [
    ...(objection === undefined ? [] : [objection, '']),
    'a sharded cluster would refuse these commands, since their keys are in several slots:',
    '',
    ...columns(['command', 'key names', 'slot prefix that helps'], rows),
    '',
    ...(complete ? [] : ['(the list is full: more commands may be affected)', '']),
    'A program that spans slots may also have rare commands that would be refused, such as a RENAME in a retry.',
    '',
    `For more safety, run \`ringkv replicas ${saferReplicas}\`. That many nodes then hold all keys, and commands take any keys.`,
    'For more room, run `ringkv shard`. First give keys that belong together a common {hash tag}, which puts them into one slot.',
  ];
  if (slotPrefixes !== '')
    lines.push(
      `Or leave your applications unchanged, and use the setting: slot-prefixes "${slotPrefixes}"`,
      'That setting is fixed for the life of a data folder: start a new cluster with it, and move the data',
      'with `ringkv backup` and `ringkv restore`.',
    );
  return lines.join('\n');
}
