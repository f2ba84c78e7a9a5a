import { once } from 'node:events';
import { createWriteStream, fstatSync } from 'node:fs';
import { commandBytes } from '../../protocol/link/index.js';
import type { BackupOptions } from './backup.js';
import { progressTo, RingWatch } from './follow.js';
import { missingCommand } from './missing-command.js';
import { type NodeAddress, NodeLink } from './node-link.js';
import { hasShards, isDynamo, type RingView, ringView } from './ring-view.js';
import { DYNAMO_WEAKENS, shardCheck, shardCheckText } from './shard-check.js';
import { ringText, statusText, toleranceText } from './tables.js';

/**
 * The exit code of `ringkv shard --check` when clients have sent commands that a sharded cluster would
 * refuse.
 */
/** `KV.SHARD` walks all keys before it replies, so its link has no timeout. */
const WAITS_FOR_WALK = 0;
const EXIT_WOULD_REFUSE = 3;

const TAKEN_BACK = 'an operator rolled the change back';
const MOST_DATA_MOVES =
  'slots first move to the nodes of their shards: with more nodes than replicas, most of the data moves, and the disks need room for old and new copies. Clients are served meanwhile, and `ringkv rollback` cancels the move';

/** The options of an operator command: the node to contact, the output format, and whether to wait. */
export interface OperatorOptions extends NodeAddress {
  /** If true, the command prints JSON instead of text. */
  readonly json: boolean;
  /** If true, a command that changes the ring waits until the change has finished. */
  readonly wait: boolean;
}

/**
 * A requested ring change. `command` starts it, `title` is printed on success, and `holds` tests whether it
 * has taken effect. `holds` is undefined if the ring's state cannot show that.
 */
interface Wanted {
  readonly command: readonly string[];
  readonly title: string;
  readonly holds: ((view: RingView) => boolean) | undefined;
  /** Returns true if this change has finished, even though a later change is already in progress. */
  readonly isOver?: (view: RingView) => boolean;
  /** The explanation to print if the change ends without taking effect. */
  readonly undone?: string;
  /**
   * Describes the consequences of the change. The text is printed as soon as the change begins, while it can
   * still be rolled back.
   */
  readonly effect?: (view: RingView) => string;
  /** A text to print before the change is requested. */
  readonly warning?: string;
  /** Returns the second change, if the request takes two and the ring shows that the first has succeeded. */
  readonly next?: (view: RingView) => Wanted | undefined;
}

/** Runs `ringkv status`. */
export function showStatus(options: OperatorOptions): Promise<void> {
  return show(options, statusText);
}

/** Runs `ringkv ring`. */
export function showRing(options: OperatorOptions): Promise<void> {
  return show(options, ringText);
}

/** Runs `ringkv leave`. If `node` is undefined, the contacted node itself leaves. */
export function leave(options: OperatorOptions, node: string | undefined): Promise<void> {
  return change(options, (view) => {
    const member = node === undefined ? view.members.find(({ self }) => self) : memberOf(view, node);
    return gone(member?.bus, ['KV.LEAVE', ...(node === undefined ? [] : [node])], 'has left');
  });
}

/** Runs `ringkv remove`, which removes a dead member from the ring. */
export function remove(options: OperatorOptions, node: string): Promise<void> {
  return change(options, (view) => gone(memberOf(view, node)?.bus, ['KV.REMOVE', node], 'is removed'));
}

/** Runs `ringkv weight`, which changes a member's share of the data. */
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

/** Runs `ringkv replicas`, which changes the number of copies of each key. */
export function setReplicas(options: OperatorOptions, count: string): Promise<void> {
  const replicas = Number(count);
  return change(options, () => ({
    command: ['KV.REPLICAS', count],
    title: `replicas is ${replicas}`,
    effect: ({ members }) => `once this is done: ${toleranceText(replicas, members.length)}`,
    holds: (view) => view.replicas === replicas,
    // The ring may not become stable in between: a node that was waiting for this change starts joining at
    // once.
    isOver: (view) => view.replicas === replicas && view.phase !== 'clearing',
    undone: 'the change was rolled back, by an operator or because a member was down',
  }));
}

/** Runs `ringkv rollback`, which cancels the ring change in progress. */
export function rollBack(options: OperatorOptions): Promise<void> {
  return change(options, () => ({
    command: ['KV.ROLLBACK'],
    title: 'the change is rolled back',
    holds: undefined,
  }));
}

const NO_SHARDS = 'has no shards: see ringkv shard --consensus';

/** Runs `ringkv unshard`. */
export function unshard(options: OperatorOptions): Promise<void> {
  return change(options, () => modeChange('unsharded', 'KV.UNSHARD'));
}

/** Runs `ringkv shard`. A cluster that is sharded already keeps its kind. */
export function shard(options: OperatorOptions): Promise<void> {
  return change(options, (before) => {
    if (before.mode === 'unsharded' || hasShards(before)) return shardsChange(before);
    return {
      ...modeChange('sharded', 'KV.SHARD'),
      title: `the cluster is sharded already, but ${NO_SHARDS}`,
    };
  });
}

/** Runs `ringkv shard --dynamo`. */
export function enterDynamoMode(options: OperatorOptions): Promise<void> {
  return change(options, (before) => {
    if (before.serialWrites || (before.shardsToBe ?? 0) > 1)
      throw new Error('only an unsharded cluster can enter Dynamo mode: run `ringkv unshard` first');
    return {
      ...modeChange('sharded', 'KV.SHARD', 'DYNAMO'),
      ...(before.mode === 'unsharded' && before.members.length > 1 && { effect: () => DYNAMO_WEAKENS }),
      title: 'the cluster is in Dynamo mode',
      holds: isDynamo,
    };
  });
}

function modeChange(mode: 'sharded' | 'unsharded', ...command: string[]): Wanted {
  return {
    command,
    title: `the cluster is ${mode}`,
    holds: (view) => view.mode === mode,
    // The ring may not become stable in between: a node that was waiting for this change starts joining at
    // once.
    isOver: (view) => view.mode === mode && view.phase !== 'clearing',
    undone: 'the change was rolled back, since a member was down or took too long; try again',
  };
}

/** Runs `ringkv shard --consensus`. */
export function cutIntoShards(options: OperatorOptions): Promise<void> {
  return change(options, shardsChange);
}

function shardsChange({ shards, shardsToBe, members }: RingView): Wanted {
  if (shards === undefined)
    throw new Error('this node runs a version before 0.26.0, which knows no shards: upgrade all nodes first');
  const cut: Wanted = {
    command: ['KV.SHARD', 'CONSENSUS'],
    title: 'the cluster is sharded, with one leader for each shard',
    holds: hasShards,
    isOver: (view) => hasShards(view) && view.phase !== 'clearing',
    undone:
      'the change was rolled back, by an operator or since a member was down or took too long; try again',
  };
  const afterMove: Wanted = {
    ...cut,
    undone:
      'the slots have moved, but the switch to shards was rolled back; the cluster tries it again by itself while all nodes are up',
  };
  return {
    ...cut,
    ...(shardsToBe === 0 && members.length > 1 && { warning: MOST_DATA_MOVES }),
    // The cluster also begins the second change by itself, but only a request learns what prevents it.
    next: (view) => (view.shards === 0 && view.shardsToBe !== 0 ? afterMove : undefined),
  };
}

/** Runs `ringkv shard --check`, which lists the commands that a sharded cluster would refuse. */
export function checkSharding(options: OperatorOptions): Promise<void> {
  return told(async () => {
    const link = await NodeLink.open(options, WAITS_FOR_WALK);
    const check = shardCheck(await link.commandWith('ALL', 'KV.SHARD', 'CHECK'));
    const isInDynamoMode = check.mode === 'sharded' && !options.json && (await seesDynamoMode(link));
    link.close();
    say(options.json ? JSON.stringify(check) : shardCheckText(check));
    if (isInDynamoMode) say(`it is in Dynamo mode and ${NO_SHARDS}`);
    if (check.refused.length > 0 || check.objection !== undefined) process.exit(EXIT_WOULD_REFUSE);
  });
}

/** A user who may check need not have the right to see the ring. */
function seesDynamoMode(link: NodeLink): Promise<boolean> {
  return link.commandWith('VOTES', 'KV.RING').then(
    (reply) => isDynamo(ringView(reply)),
    () => false,
  );
}

/** Runs `ringkv backup`. */
export function backUpTo(options: OperatorOptions, path: string, how: BackupOptions): Promise<void> {
  return told(async () => (await import('./backup.js')).backUp(options, path, how));
}

/** Runs `ringkv export`. If `withUsers` is undefined, ACL users are exported only from a RingKV server. */
export function exportAll(options: OperatorOptions, withUsers: boolean | undefined): Promise<void> {
  return told(async () => {
    if (process.stdout.isTTY)
      throw new Error('an export cannot be written to a terminal; redirect it: ringkv export > backup.resp');
    // For a file, avoid `process.stdout`, which does not report a partial write on a full disk.
    const out = fstatSync(1).isFile() ? createWriteStream('', { fd: 1 }) : process.stdout;
    // Import lazily, so that other commands do not load the code for dumps.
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
      warn: (what) => void process.stderr.write(`ringkv: ${what}\n`),
    }).catch((error: Error) => void wrong.push(missingCommand(error.message) ?? error.message));
    const exported = await Promise.race([exporting, closed]);
    if (left > 0) wrong.push(`${left} keys are left out`);
    const lacking = wrong.join('; ');
    // End an incomplete export with a failing command, so that its import fails too. This process's exit code
    // is not enough: a pipe hides it, and a file is imported later.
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

/** Returns a command that makes the server reply with this error. */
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
    // CLUSTER NODES pads ids with extra digits, so `text` may also be longer than the id.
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

/**
 * Requests a ring change, and exits the process. With `options.wait`, it first waits for any other change,
 * and then shows progress until its own change ends.
 */
async function change(options: OperatorOptions, wanted: (view: RingView) => Wanted): Promise<void> {
  await told(async () => {
    const watch = new RingWatch(options);
    const request = wanted(await watch.look());
    await carryOut(options, watch, request);
    watch.close();
    if (!options.json) say(options.wait ? request.title : 'the change has begun: see `ringkv status`');
  });
}

async function carryOut(options: OperatorOptions, watch: RingWatch, wanted: Wanted): Promise<void> {
  const { command, holds, isOver, effect, warning, next, undone = TAKEN_BACK } = wanted;
  const progress = progressTo(process.stdout, options.json);
  if (warning !== undefined && !options.json) say(warning);
  let isSo = false;
  while (!isSo && !(await ask(options, command))) {
    if (!options.json)
      say('another change of the ring is under way: this command waits for it to finish, and then continues');
    // The running change may have been the requested one. Do not repeat it then: a node that has left
    // cannot be contacted.
    isSo = holds?.(await watch.untilStable(progress)) === true;
  }
  if (effect !== undefined && !options.json) say(effect(await watch.look()));
  if (!options.wait || isSo) return;
  const view = await watch.untilStable(progress, isOver);
  const second = next?.(view);
  if (second !== undefined) await carryOut(options, watch, second);
  else if (holds?.(view) === false) throw new Error(`the change did not take effect: ${undone}`);
}

/**
 * Sends the command that starts a ring change. Returns false if the node answers TRYAGAIN and `options.wait`
 * allows a retry.
 */
async function ask(options: OperatorOptions, command: readonly string[]): Promise<boolean> {
  const link = await NodeLink.open(options, command[0] === 'KV.SHARD' ? WAITS_FOR_WALK : undefined);
  try {
    const reply = await link.command(...command);
    // A reply other than OK is a notice for the operator.
    if (reply !== 'OK' && !options.json) say(String(reply));
    return true;
  } catch (error) {
    if (!options.wait || !(error as Error).message.startsWith('TRYAGAIN')) throw error;
    return false;
  } finally {
    link.close();
  }
}

/** Runs `work`, and exits with code 0. If it fails, prints the error and exits with code 1. */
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
