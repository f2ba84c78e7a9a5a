import { once } from 'node:events';
import { createWriteStream, fstatSync } from 'node:fs';
import type { BackupOptions } from './backup.js';
import { commandBytes } from './command-bytes.js';
import { progressTo, RingWatch } from './follow.js';
import { missingCommand } from './missing-command.js';
import { type NodeAddress, NodeLink } from './node-link.js';
import type { RingView } from './ring-view.js';
import { shardCheck, shardCheckText } from './shard-check.js';
import { ringText, statusText, toleranceText } from './tables.js';

/** Of `ringkv shard --check`, when a sharded cluster would refuse something. */
const EXIT_WOULD_REFUSE = 3;

const TAKEN_BACK = 'an operator rolled the change back';

/** Which node is asked, and how answers are shown. */
export interface OperatorOptions extends NodeAddress {
  /** JSON instead of words. */
  readonly json: boolean;
  /** Until slots have moved. */
  readonly wait: boolean;
}

/**
 * A change of the ring: the command, what it is, and whether it has come about; undefined: the ring does not
 * tell.
 */
interface Wanted {
  readonly command: readonly string[];
  readonly title: string;
  readonly holds: ((view: RingView) => boolean) | undefined;
  /** It is over, though another change is under way. */
  readonly isOver?: (view: RingView) => boolean;
  /** Why it may not have come about. */
  readonly undone?: string;
  /** What it will mean. Said as soon as the change has begun, when there is time to take it back. */
  readonly effect?: (view: RingView) => string;
}

/** `ringkv status`. */
export function showStatus(options: OperatorOptions): Promise<void> {
  return show(options, statusText);
}

/** `ringkv ring`. */
export function showRing(options: OperatorOptions): Promise<void> {
  return show(options, ringText);
}

/** `ringkv leave [node]`: the node that is asked, or another one that is up. */
export function leave(options: OperatorOptions, node: string | undefined): Promise<void> {
  return change(options, (view) => {
    const member = node === undefined ? view.members.find(({ self }) => self) : memberOf(view, node);
    return gone(member?.bus, ['KV.LEAVE', ...(node === undefined ? [] : [node])], 'has left');
  });
}

/** `ringkv remove node`. */
export function remove(options: OperatorOptions, node: string): Promise<void> {
  return change(options, (view) => gone(memberOf(view, node)?.bus, ['KV.REMOVE', node], 'is removed'));
}

/** `ringkv weight node w`. */
export function setWeight(options: OperatorOptions, node: string, weight: string): Promise<void> {
  return change(options, (view) => {
    const bus = memberOf(view, node)?.bus;
    return {
      command: ['KV.WEIGHT', node, weight],
      title: `${bus ?? node} has weight ${weight}`,
      holds: ({ members }) => members.some((one) => one.bus === bus && Number(one.weight) === Number(weight)),
    };
  });
}

/** `ringkv replicas n`. */
export function setReplicas(options: OperatorOptions, count: string): Promise<void> {
  const replicas = Number(count);
  return change(options, () => ({
    command: ['KV.REPLICAS', count],
    title: `replicas is ${replicas}`,
    effect: ({ members }) => toleranceText(replicas, members.length),
    holds: (view) => view.replicas === replicas,
    // A node that has waited for it joins at once.
    isOver: (view) => view.replicas === replicas && view.phase !== 'clearing',
    undone: 'the change was rolled back, by an operator or because a member was down',
  }));
}

/** `ringkv rollback`. */
export function rollBack(options: OperatorOptions): Promise<void> {
  return change(options, () => ({
    command: ['KV.ROLLBACK'],
    title: 'the change is rolled back',
    holds: undefined,
  }));
}

/** `ringkv shard` and `ringkv unshard`. */
export function setMode(options: OperatorOptions, mode: 'sharded' | 'unsharded'): Promise<void> {
  return change(options, () => ({
    command: [mode === 'sharded' ? 'KV.SHARD' : 'KV.UNSHARD'],
    title: `the cluster is ${mode}`,
    holds: (view) => view.mode === mode,
    // A node that has waited for it joins at once.
    isOver: (view) => view.mode === mode && view.phase !== 'clearing',
    undone: 'the change was rolled back, since a member was down or took too long; try again',
  }));
}

/** `ringkv shard --check`. */
export function checkSharding(options: OperatorOptions): Promise<void> {
  return told(async () => {
    const link = await NodeLink.open(options);
    const check = shardCheck(await link.command('KV.SHARD', 'CHECK'));
    link.close();
    say(options.json ? JSON.stringify(check) : shardCheckText(check));
    if (check.refused.length > 0) process.exit(EXIT_WOULD_REFUSE);
  });
}

/** `ringkv backup`. */
export function backUpTo(options: OperatorOptions, path: string, how: BackupOptions): Promise<void> {
  return told(async () => (await import('./backup.js')).backUp(options, path, how));
}

/** `ringkv export`. `withUsers`: see `userCommands`. */
export function exportAll(options: OperatorOptions, withUsers: boolean | undefined): Promise<void> {
  return told(async () => {
    if (process.stdout.isTTY)
      throw new Error('an export cannot be written to a terminal; redirect it: ringkv export > backup.resp');
    // `process.stdout` takes no notice when only a part fits on the disk.
    const out = fstatSync(1).isFile() ? createWriteStream('', { fd: 1 }) : process.stdout;
    // Nobody else needs a client library.
    const { exportKeys } = await import('./export.js');
    const closed = once(out, 'error').then(([error]) => Promise.reject(error));
    const wrong: string[] = [];
    let left = 0;
    let foreign = 0;
    const tell = (key: string, what: string): void =>
      void process.stderr.write(`ringkv: ${key} is ${what}\n`);
    const exporting = exportKeys(options, withUsers, out, {
      leftOut(key, why) {
        left++;
        tell(key, `left out: ${why}`);
      },
      foreign(key, type) {
        foreign++;
        tell(key, `of type ${type}: it is in the export, but only Redis can load it, not RingKV`);
      },
      lacks: (what) => void wrong.push(what),
    }).catch((error: Error) => void wrong.push(missingCommand(error.message) ?? error.message));
    const exported = await Promise.race([exporting, closed]);
    if (left > 0) wrong.push(`${left} keys are left out`);
    const lacking = wrong.join('; ');
    // A pipe ends with the exit code of its last program, and a file is read long after: the import has to
    // fail too.
    const last = lacking === '' ? '' : failingCommand(`ERR this export is incomplete: ${lacking}`);
    await Promise.race([new Promise<void>((done) => out.write(last, (error) => error || done())), closed]);
    if (exported !== undefined) {
      const libraries = exported.libraries > 0 ? ` and ${exported.libraries} function libraries` : '';
      const users = exported.users > 0 ? ` and ${exported.users} users` : '';
      process.stderr.write(`${exported.keys} keys${libraries}${users} exported\n`);
    }
    if (foreign > 0)
      wrong.push(
        `${foreign} keys are of types or encodings that RingKV does not have: they were exported, but only Redis can load them`,
      );
    if (wrong.length > 0) throw new Error(wrong.join('; '));
  });
}

/** A command to which any server answers with this error. */
function failingCommand(error: string): Buffer {
  return commandBytes(['EVAL', 'return redis.error_reply(ARGV[1])', '0', error]);
}

function gone(bus: string | undefined, command: readonly string[], what: string): Wanted {
  return {
    command,
    title: `${bus ?? 'it'} ${what}`,
    holds: bus === undefined ? undefined : ({ members }) => !members.some((one) => one.bus === bus),
  };
}

function memberOf(view: RingView, text: string): RingView['members'][number] | undefined {
  const digits = text.toLowerCase();
  return view.members.find(
    // CLUSTER NODES writes more digits behind those of the id.
    ({ id, bus, address }) =>
      bus === text || address === text || id.startsWith(digits) || digits.startsWith(id),
  );
}

async function show(options: OperatorOptions, text: (view: RingView) => string): Promise<void> {
  await told(async () => {
    const watch = new RingWatch(options);
    const view = await watch.look();
    watch.close();
    say(options.json ? JSON.stringify(view) : text(view));
  });
}

/** Asks for the change, again when another one was under way, and shows how it goes until it is over. */
async function change(options: OperatorOptions, wanted: (view: RingView) => Wanted): Promise<void> {
  await told(async () => {
    const watch = new RingWatch(options);
    const progress = progressTo(process.stdout, options.json);
    const { command, title, holds, isOver, effect, undone = TAKEN_BACK } = wanted(await watch.look());
    let isSo = false;
    while (!isSo && !(await ask(options, command))) {
      if (!options.json)
        say(
          'another change of the ring is under way: this command waits for it to finish, and then continues',
        );
      // It may have been this very one: who has left cannot be asked again.
      isSo = holds?.(await watch.untilStable(progress)) === true;
    }
    if (effect !== undefined && !options.json) say(effect(await watch.look()));
    if (options.wait && !isSo) {
      const view = await watch.untilStable(progress, isOver);
      if (holds?.(view) === false) throw new Error(`the change did not take effect: ${undone}`);
    }
    watch.close();
    if (!options.json) say(options.wait ? title : 'the change has begun: see `ringkv status`');
  });
}

/** False: it has to wait for another change, and may. */
async function ask(options: OperatorOptions, command: readonly string[]): Promise<boolean> {
  const link = await NodeLink.open(options);
  try {
    const reply = await link.command(...command);
    // What whoever asked should know.
    if (reply !== 'OK' && !options.json) say(String(reply));
    return true;
  } catch (error) {
    if (!options.wait || !(error as Error).message.startsWith('TRYAGAIN')) throw error;
    return false;
  } finally {
    link.close();
  }
}

/** Says what is wrong in one line, and ends with 1 then. */
async function told(work: () => Promise<void>): Promise<void> {
  try {
    await work();
    process.exit(0);
  } catch (error) {
    const { message } = error as Error;
    process.stderr.write(`ringkv: ${missingCommand(message) ?? message}\n`);
    process.exit(1);
  }
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
