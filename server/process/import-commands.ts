import { type Command, Option } from 'commander';
import { addLoginOptions, addressOf, type LoginGiven, type NodeAddress } from '../cli/operator/index.js';
import type { SourceGiven, SwitchGiven } from '../transfer/follow/index.js';
import type { ImportOptions } from '../transfer/import/index.js';

const URL_START = /^[\w+-]+:\/\//;

interface Given extends LoginGiven, SourceGiven {
  readonly follow?: true;
  readonly replace?: true;
  readonly merge?: true;
  readonly partial?: true;
  readonly renameCommand?: readonly string[];
  readonly users?: boolean;
}

/** `ringkv import`, `ringkv switch` and `ringkv restore`. Their code is loaded when one of them runs. */
export function addImportCommands(program: Command, wholeNumber: (text: string) => number): void {
  const loading = (usage: string, description: string): Command =>
    addLoginOptions(program.command(usage).description(description), wholeNumber)
      .option('--rename-command <names...>', 'a command, and the name that the cluster has for it')
      .option('--replace', 'first delete all keys and function libraries of the cluster')
      .addOption(new Option('--merge', 'write into a cluster that holds data').conflicts('replace'))
      .option(
        '--partial',
        "skip data that RingKV cannot load and an AOF's incomplete last write, and accept evictions",
      );

  const importing = loading(
    'import <source>',
    "load an RDB file, an AOF or Redis's folder, gzipped or not; - is standard input; or copy redis://[user@]host[:port] or redis+sentinel://host[:port]/name, with the password in RINGKV_SOURCE_PASSWORD",
  ).addOption(
    new Option('--follow', "then apply the server's writes, until `ringkv switch`").conflicts([
      'merge',
      'partial',
    ]),
  );
  addSourceOptions(importing).action(async (source: string, given: Given) => {
    if (given.follow)
      return (await import('../transfer/follow/run.js')).runFollow(source, given, targetOf(given));
    if (!URL_START.test(source)) return fromSaved('import', source, given);
    const { copyOfServer } = await import('../transfer/follow/server-copy.js');
    return fromSaved('import', (progress) => copyOfServer(source, given, progress), given);
  });
  const switching = program
    .command('switch <source>')
    .description("end `import --follow`: pause the source's writers, wait for their last writes, and compare")
    .option(
      '--timeout <seconds>',
      'give up after this time, and let the source take writes again',
      wholeNumber,
      30,
    )
    .option('--pause <seconds>', 'how long the source stays paused after a success', wholeNumber, 600)
    .option('--sample <keys>', 'keys to compare; 0 compares nothing', wholeNumber, 1000);
  addSourceOptions(addLoginOptions(switching, wholeNumber)).action(
    async (source: string, given: Given & SwitchGiven) =>
      (await import('../transfer/follow/run.js')).runSwitch(source, given, addressOf(given)),
  );
  loading('restore <file>', 'bring back a backup, with its users; - is standard input')
    .option('--no-users', 'without users')
    .action((file: string, given: Given) =>
      fromSaved('restore', URL_START.test(file) ? noServer : file, given),
    );
}

function targetOf(given: Given): NodeAddress {
  const words = given.renameCommand ?? [];
  const renames = words.flatMap((to, i) => (i % 2 === 1 && to !== '' ? [[words[i - 1], to] as const] : []));
  return { ...addressOf(given), renames };
}

function noServer(): Promise<never> {
  return Promise.reject(new Error('restore takes a file, not a URL: ringkv import copies a running server'));
}

function addSourceOptions(command: Command): Command {
  return command
    .option('--source-cacert <file>', 'for rediss://: CA certificates to trust')
    .option('--source-cert <file>', 'certificate to show to the source')
    .option('--source-key <file>', 'private key of that certificate');
}

async function fromSaved(
  command: 'import' | 'restore',
  source: ImportOptions['source'],
  given: Given,
): Promise<void> {
  const { importSaved } = await import('../transfer/import/import-saved.js');
  await importSaved({
    command,
    source,
    address: targetOf(given),
    existing: given.replace ? 'replace' : given.merge && 'merge',
    partial: given.partial === true,
    startTrialNode: async (settings) => (await import('../start-node.js')).startNode({ settings }),
    withUsers: given.users === true,
  });
}
