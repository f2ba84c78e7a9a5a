import type { Reply } from './node-link.js';
import { fieldsOf } from './ring-view.js';
import { columns, promisesText } from './tables.js';

/** What a plain `ringkv shard` changes besides the commands that it makes the cluster refuse. */
export const SHARDING_WEAKENS = [
  `After a plain \`ringkv shard\`, writes at QUORUM are ${promisesText({ mode: 'sharded' })}.`,
  'While a coordinator changes, two INCRs may get one number, and two LPOPs one element. Level SERIAL prevents this.',
  `Recommended: \`ringkv shard --consensus\`, after which they are ${promisesText({ mode: 'sharded', serialWrites: true })}.`,
].join('\n');

/** The reply of KV.SHARD CHECK. */
export interface ShardCheck {
  readonly mode: string;
  /**
   * The commands that a sharded cluster would refuse. `prefix` is a `slot-prefixes` pattern that would
   * prevent the refusal, or empty if none would.
   */
  readonly refused: readonly { readonly command: string; readonly keys: string; readonly prefix: string }[];
  /** False if the `refused` list reached its size limit, so that more commands may be affected. */
  readonly complete: boolean;
  readonly slotPrefixes: string;
  /** The reason why `ringkv shard` would be refused, if there is one. */
  readonly objection?: string;
}

export function shardCheck(reply: Reply): ShardCheck {
  const fields = fieldsOf(reply);
  const refused = (fields.get('refused') as readonly Reply[]).map(fieldsOf).map((one) => ({
    command: String(one.get('command')),
    keys: String(one.get('keys')),
    prefix: String(one.get('prefix')),
  }));
  return {
    mode: String(fields.get('mode')),
    refused,
    complete: Number(fields.get('complete')) === 1,
    slotPrefixes: String(fields.get('slot-prefixes')),
    ...(fields.has('objection') && { objection: String(fields.get('objection')) }),
  };
}

/** Formats the output of `ringkv shard --check`. */
export function shardCheckText({ mode, refused, complete, slotPrefixes, objection }: ShardCheck): string {
  if (mode === 'sharded') return 'the cluster is sharded already';
  if (objection !== undefined) return objection;
  if (refused.length === 0) return 'no client has sent a command that a sharded cluster would refuse';
  const rows = refused.map(({ command, keys, prefix }) => [command, keys, prefix || 'none']);
  const lines = [
    'a sharded cluster would refuse these commands, since their keys are in several slots:',
    '',
    ...columns(['command', 'key names', 'slot prefix that helps'], rows),
    ...(complete ? [] : ['(the list is full: more commands may be affected)']),
    '',
    'Keys with a common {hash tag} are in one slot. Change your applications to use such tags, then run `ringkv shard --consensus`.',
  ];
  if (slotPrefixes !== '')
    lines.push(
      `Or leave your applications unchanged, and use the setting: slot-prefixes "${slotPrefixes}"`,
      'That setting is fixed for the life of a data folder: start a new cluster with it, and move the data',
      'with `ringkv export`.',
    );
  return lines.join('\n');
}
