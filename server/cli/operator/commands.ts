import { type Command, Option } from 'commander';
import {
  backUpTo,
  checkSharding,
  exportAll,
  leave,
  type OperatorOptions,
  remove,
  rollBack,
  setMode,
  setReplicas,
  setWeight,
  showRing,
  showStatus,
} from './operator.js';
import { addLoginOptions, addressOf, type LoginGiven } from './port-options.js';

/** The operator's commands: each asks a running node. */
export function addOperatorCommands(program: Command, port: (text: string) => number): void {
  const asking = (usage: string, description: string): Command =>
    addLoginOptions(program.command(usage).description(description), port);
  const command = (usage: string, description: string): Command =>
    asking(usage, description).option('--json', 'JSON, one object per line', false);
  const change = (usage: string, description: string): Command =>
    command(usage, description).option('--no-wait', 'end when the change has begun, not when it is over');

  command('status', 'show the nodes, their state and what is going on').action((options) =>
    showStatus(optionsOf(options)),
  );
  command('ring', 'show who owns how much of the ring, and what is still to move').action((options) =>
    showRing(optionsOf(options)),
  );
  change(
    'leave [node]',
    'let the node that is asked, or another one that is up, hand over its data and leave',
  ).action((node, options) => leave(optionsOf(options), node));
  change('remove <node>', 'take a dead node out of the cluster').action((node, options) =>
    remove(optionsOf(options), node),
  );
  change('weight <node> <weight>', 'give a node more or less of the ring: 1 is as much as the others').action(
    (node, weight, options) => setWeight(optionsOf(options), node, weight),
  );
  change('replicas <count>', 'change how many nodes hold each key').action((count, options) =>
    setReplicas(optionsOf(options), count),
  );
  change('rollback', 'take back the change of the ring that is under way').action((options) =>
    rollBack(optionsOf(options)),
  );
  change('shard', 'let the cluster spread its slots, so that it can have more members than replicas')
    .option(
      '--check',
      'only tell what clients have done that would be refused then; exit code 3 if there is any',
    )
    .action((options) =>
      options.check ? checkSharding(optionsOf(options)) : setMode(optionsOf(options), 'sharded'),
    );
  change('unshard', 'let every command, script and transaction take any keys').action((options) =>
    setMode(optionsOf(options), 'unsharded'),
  );
  asking('backup <file>', 'write the whole cluster as it is now to an RDB file; - is standard output')
    .addOption(
      new Option(
        '--format <format>',
        "redis-7 is also for Valkey; without it the node's backup-format",
      ).choices(['redis-8', 'redis-7']),
    )
    .option('--minority', 'also without a majority of the nodes; acknowledged writes may then be missing')
    .action((file, options) => backUpTo(optionsOf(options), file, options));
  asking(
    'export',
    'write all keys, function libraries and users to standard output, as commands that bring them back: for `redis-cli --pipe`',
  )
    .option('--users', 'also the users of a Redis')
    .option('--no-users', 'without users')
    .action((options) => exportAll(optionsOf(options), options.users));
}

interface Given extends LoginGiven {
  readonly json?: boolean;
  readonly wait?: boolean;
}

function optionsOf({ json, wait, ...given }: Given): OperatorOptions {
  return { ...addressOf(given), json: json === true, wait: wait !== false };
}
