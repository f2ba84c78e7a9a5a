// Works out which slot prefixes an unsharded cluster needs for shards, and what would break even so.

import type { Walks } from '../../../cluster/keyspace/index.js';
import { type Task, wait } from '../../../cluster/long-work.js';
import type { CrossSlotUse } from '../../../cluster/membership/index.js';
import { keepsTogether, namedUses } from '../../../cluster/rebalance/index.js';
import { ClusterLevel, prefixOf, slotOf, slotPrefixes, slotsBy } from '../../../cluster/ring/index.js';
import { CommandError } from '../../protocol/resp/index.js';
import { type FarLink, findRegrouping, type Regrouping, runSurvey } from '../queries/index.js';
import { patternsOf, prefixesFor } from '../sharding/index.js';
import { quoted } from './collection-bounds.js';
import { findStoppedRules, objectionTo } from './links.js';
import type { ServerCall, ServerContext } from './server-call.js';
import { walksOf } from './walks.js';

/** The command under which a compaction rule that is found in the data counts as a use. */
const RULE_COMMAND = 'a compaction rule';
/** Matches the names of the uses that reach every slot. */
const OF_ALL_SLOTS = / (in a script|with a flush)$/;
/** Below this many keys in one slot, their share says nothing about the data to come. */
const CROWD_KEYS_MIN = 100;

const FULL_RECORD =
  'the record of commands with keys of several slots is full, so shards may refuse commands that it does not name';
const SPLITS_TRANSACTIONS =
  'shards keep MULTI, MSET and DEL atomic only once all members run release 0.38 or later: upgrade them';
const UPGRADE_FOR_PREFIXES = 'a slot prefix helps once all members run release 0.39 or later';

export interface ShardPlan {
  /**
   * The recorded commands and the rules that shards would refuse with the prefixes in force, each with the
   * planned prefix that helps it.
   */
  readonly refused: readonly CrossSlotUse[];
  /** Why the indexes or the compaction rules forbid shards with the prefixes in force, or null. */
  readonly objection: string | null;
  /** The whole list of prefixes for the cluster with shards. */
  readonly prefixes: string;
  /** What would break even with those prefixes, a sentence for each. */
  readonly obstacles: readonly string[];
  readonly warnings: readonly string[];
}

/** `done` gets the plan for an unsharded cluster, or an error line. */
export function planSharding(call: ServerCall, done: (result: ShardPlan | string) => void): void {
  runSurvey(plan(call.server, allKeysOf(call)), done);
}

/** `done` gets what sharding would break with the prefixes in force, or an error line. */
export function findObstacles(call: ServerCall, done: (result: readonly string[] | string) => void): void {
  const { server } = call;
  findStoppedRules(server, allKeysOf(call), slotOf, (rules) => {
    if (typeof rules === 'string') return done(rules);
    const uses = server.crossSlot.uses.refused();
    const ofUses = uses.length === 0 ? [] : [`shards refuse what clients have sent (${namedUses(uses)})`];
    done([...ofUses, ...generalObstacles(server, rules)]);
  });
}

/** On the port for cluster clients, a command's own walks see only the slots of its master. */
function allKeysOf(call: ServerCall): Walks {
  return call.client.isOnClusterPort ? call.server.keyspace.walks() : walksOf(call);
}

function* plan(server: ServerContext, walks: Walks): Task<ShardPlan> {
  const { uses } = server.crossSlot;
  const inForce = slotPrefixes();
  const maySet = server.topology()!.clusterLevel >= ClusterLevel.RingPrefixes;
  const rules = yield* stoppedRules(server, walks, inForce);
  const refused = uses.refused();
  let prefixes = inForce;
  let rulesLeft = rules;
  // A search finds a limited number of rules, so each longer list of prefixes needs another.
  while (maySet) {
    refused.push(...newUsesOf(rulesLeft, refused));
    const longer = prefixesFor(refused, prefixes);
    if (longer === prefixes) break;
    prefixes = longer;
    rulesLeft = yield* stoppedRules(server, walks, prefixes);
  }
  const regrouping = prefixes === inForce ? undefined : yield* regroupingBy(server, walks, prefixes);
  const obstacles = [
    ...uses.refused(prefixes).map((use) => obstacleOf(use, maySet)),
    ...generalObstacles(server, rulesLeft),
    ...partedKeys(regrouping, prefixes),
  ];
  const hard = server.ring()!.shardingObjection;
  if (hard !== null) obstacles.unshift(hard);
  const objection = hard ?? (rules.length === 0 ? null : objectionTo(rules));
  const helped = maySet ? refused.map((use) => ({ ...use, prefix: helpFor(use, prefixes) })) : refused;
  return { refused: helped, objection, prefixes, obstacles, warnings: crowding(regrouping, prefixes) };
}

/** Returns the one of `prefixes` that keeps the use's keys in one slot, or ''. */
function helpFor({ prefix }: CrossSlotUse, prefixes: string): string {
  if (prefix === '' || !keepsTogether(prefixes, prefix)) return '';
  return prefixes.split(' ').find((one) => keepsTogether(one, prefix))!;
}

/** The obstacles besides the recorded commands. */
function generalObstacles(server: ServerContext, rules: readonly FarLink[]): string[] {
  return [
    ...(rules.length === 0 ? [] : [objectionTo(rules)]),
    ...(server.crossSlot.uses.isComplete ? [] : [FULL_RECORD]),
    ...(server.topology()!.clusterLevel < ClusterLevel.Transactions ? [SPLITS_TRANSACTIONS] : []),
  ];
}

function stoppedRules(server: ServerContext, walks: Walks, prefixes: string): Task<readonly FarLink[]> {
  return resultOf((done) => findStoppedRules(server, walks, slotsBy(prefixes), done));
}

function regroupingBy(server: ServerContext, walks: Walks, prefixes: string): Task<Regrouping> {
  const survey = { walks, databases: server.physicalDatabases(), slotOf: slotsBy(prefixes) };
  return resultOf((done) => findRegrouping(server.queries.world, survey, done));
}

function* resultOf<T extends object>(begin: (done: (result: T | string) => void) => void): Task<T> {
  const result = yield* wait<T | string>(begin);
  if (typeof result === 'string') throw new CommandError(result);
  return result;
}

/** Returns a use for each prefix that helps one of the rules, unless a known use has that prefix. */
function newUsesOf(rules: readonly FarLink[], known: readonly CrossSlotUse[]): CrossSlotUse[] {
  const seen = new Set(['', ...known.map(({ prefix }) => prefix)]);
  return rules.map(useOf).filter(({ prefix }) => !seen.has(prefix) && seen.add(prefix));
}

function useOf({ from, to }: FarLink): CrossSlotUse {
  return { command: RULE_COMMAND, ...patternsOf([from, to]) };
}

function obstacleOf({ command, keys, prefix }: CrossSlotUse, maySet: boolean): string {
  if (OF_ALL_SLOTS.test(command)) return `shards refuse ${command}: send that command outside the script`;
  const remedy =
    prefix !== '' && !maySet
      ? UPGRADE_FOR_PREFIXES
      : 'no slot prefix helps, so give the keys of one command a common {hash tag}';
  return `shards refuse ${command} on ${keys}: ${remedy}`;
}

/** The two keys share a slot now, so a command with both is not in the record. */
function partedKeys(regrouping: Regrouping | undefined, prefixes: string): string[] {
  if (regrouping?.parted === undefined) return [];
  const { key, tagged } = regrouping.parted;
  return [
    `the prefix ${quoted(prefixOf(key, prefixes))} would take ${quoted(key)} out of the slot of ${quoted(tagged)}, so shards would refuse a script with both: give both keys the same {hash tag}`,
  ];
}

function crowding(regrouping: Regrouping | undefined, prefixes: string): string[] {
  if (regrouping === undefined) return [];
  const { keys, sample } = regrouping.largest;
  if (keys < CROWD_KEYS_MIN || keys <= regrouping.keys / 2) return [];
  const percent = Math.floor((100 * keys) / regrouping.keys);
  return [
    `the keys that begin with ${quoted(prefixOf(sample, prefixes))} are ${percent} % of all keys. They would share one slot, so more nodes would give them no more room or speed`,
  ];
}
