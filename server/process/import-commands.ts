import { type Command, Option } from 'commander';
import { addLoginOptions, addressOf, type LoginGiven } from '../operator/index.js';

interface Given extends LoginGiven {
  readonly replace?: true;
  readonly merge?: true;
  readonly partial?: true;
  readonly users?: boolean;
}

/** `ringkv import` and `ringkv restore`. Their code is loaded when one of them runs. */
export function addImportCommands(program: Command, port: (text: string) => number): void {
  const loading = (usage: string, description: string): Command =>
    addLoginOptions(program.command(usage).description(description), port)
      .option('--replace', 'first delete all keys and function libraries of the cluster')
      .addOption(new Option('--merge', 'write into a cluster that holds data').conflicts('replace'))
      .option('--partial', "leave out what cannot be taken, and an AOF's unfinished last write");

  loading(
    'import <source>',
    "load an RDB file, an AOF or Redis's folder, gzipped or not; - is standard input",
  ).action((source: string, given: Given) => fromSaved('import', source, given));
  loading('restore <file>', 'bring back a backup, with its users; - is standard input')
    .option('--no-users', 'without users')
    .action((file: string, given: Given) => fromSaved('restore', file, given));
}

async function fromSaved(command: 'import' | 'restore', source: string, given: Given): Promise<void> {
  const { importSaved } = await import('../import/import-saved.js');
  await importSaved({
    command,
    source,
    address: addressOf(given),
    existing: given.replace ? 'replace' : given.merge && 'merge',
    partial: given.partial === true,
    withUsers: given.users === true,
  });
}
