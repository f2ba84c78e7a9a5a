import { type Command, Option } from 'commander';
import type { NodeAddress } from './node-link.js';
import {
  backUpTo,
  checkSharding,
  cutIntoShards,
  enterDynamoMode,
  exportAll,
  leave,
  type OperatorOptions,
  remove,
  rollBack,
  setReplicas,
  setWeight,
  shard,
  showRing,
  showStatus,
  unshard,
} from './operator.js';
import { addLoginOptions, addressOf, type LoginGiven } from './port-options.js';
import { addRetentionOptions, type RetentionGiven } from './retention-options.js';

/** Adds the CLI commands that operate on a running node, such as `status`, `leave` and `backup`. */
export function addOperatorCommands(
  program: Command,
  port: (text: string) => number,
  recordHistory: (address: NodeAddress, dir: string, given: RetentionGiven) => Promise<void>,
): void {
  const asking = (usage: string, description: string): Command =>
    addLoginOptions(program.command(usage).description(description), port);
  const command = (usage: string, description: string): Command =>
    asking(usage, description).option('--json', 'print JSON instead of text, one object per line', false);
  const change = (usage: string, description: string): Command =>
    command(usage, description).option(
      '--no-wait',
      'return as soon as the change has begun, without waiting for it to finish',
    );

  command('status', 'show the nodes, their state and any change in progress').action((options) =>
    showStatus(optionsOf(options)),
  );
  command('ring', 'show how much of the ring each node owns, and the slots that still have to move').action(
    (options) => showRing(optionsOf(options)),
  );
  change(
    'leave [node]',
    'make a running node hand over its data and leave the cluster (default: the node at --host and --port)',
  ).action((node, options) => leave(optionsOf(options), node));
  change(
    'remove <node>',
    'remove a dead node from the cluster for good (for a running node, use leave)',
  ).action((node, options) => remove(optionsOf(options), node));
  change(
    'weight <node> <weight>',
    'change how much of the data a node holds: 1 is the normal share, 2 is about twice that',
  ).action((node, weight, options) => setWeight(optionsOf(options), node, weight));
  change('replicas <count>', 'change how many nodes hold each key').action((count, options) =>
    setReplicas(optionsOf(options), count),
  );
  change('rollback', 'cancel the ring change that is in progress').action((options) =>
    rollBack(optionsOf(options)),
  );
  addShardingCommands(change);
  const backup = asking(
    'backup <file>',
    'write a snapshot of all data of the cluster to an RDB file; give - as the file for standard output',
  )
    .addOption(
      new Option(
        '--format <format>',
        "file format; use redis-7 for Valkey too (default: the node's backup-format)",
      ).choices(['redis-8', 'redis-7']),
    )
    .option(
      '--minority',
      'back up even if no majority of the nodes is up; acknowledged writes may then be missing',
    );
  addRetentionOptions(backup).action((file, options) =>
    (options.follow ? recordHistory : backUpTo)(optionsOf(options), file, options),
  );
  asking(
    'export',
    'write all keys, function libraries and users to standard output, as commands that `redis-cli --pipe` can load',
  )
    .option(
      '--users',
      'also export the ACL users of a Redis server (by default, only those of RingKV are exported)',
    )
    .option('--no-users', 'do not export ACL users')
    .action((options) => exportAll(optionsOf(options), options.users));
}

function addShardingCommands(change: (usage: string, description: string) => Command): void {
  change(
    'shard',
    'give an unsharded cluster shards, so that it can have more members than replicas; the keys of a script must then share a slot',
  )
    .option('--consensus', 'also give shards to a cluster in Dynamo mode, in which most data then moves')
    .addOption(
      new Option(
        '--dynamo',
        'put an unsharded cluster into Dynamo mode instead, which can lose acknowledged writes',
      ).conflicts('consensus'),
    )
    .option(
      '--check',
      'change nothing; list the commands that clients have sent and a sharded cluster would refuse (exit code 3 if there are any)',
    )
    .action((options) => {
      if (options.check) return checkSharding(optionsOf(options));
      if (options.dynamo) return enterDynamoMode(optionsOf(options));
      return (options.consensus ? cutIntoShards : shard)(optionsOf(options));
    });
  change(
    'unshard',
    'make the cluster unsharded: every node holds all keys, and any command, script or transaction may use any keys (needs no more members than replicas)',
  ).action((options) => unshard(optionsOf(options)));
}

interface Given extends LoginGiven {
  readonly json?: boolean;
  readonly wait?: boolean;
}

function optionsOf({ json, wait, ...given }: Given): OperatorOptions {
  return { ...addressOf(given), json: json === true, wait: wait !== false };
}
