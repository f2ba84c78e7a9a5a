import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isAsyncFunction } from 'node:util/types';
import type { PolicyRule } from '../../settings/config/index.js';
import { type ConflictPolicy, type MergeFunction, ownPolicy } from './conflict-policies.js';

const MODULE = 'module:';

/**
 * Builds the policy for each rule, loading the modules that rules name. Rejects if a module cannot be used.
 */
export function loadPolicies(rules: readonly PolicyRule[]): Promise<ConflictPolicy[]> {
  return Promise.all(
    rules.map(async (rule) => {
      if (!rule.policy.startsWith(MODULE)) return ownPolicy(rule);
      return { rule, merge: await loadMerge(rule.policy.slice(MODULE.length)) };
    }),
  );
}

/**
 * Reads the source of each module that the rules name, because the same path may hold different code on
 * different nodes. Files that a module imports are not read.
 */
export function readModules(rules: readonly PolicyRule[]): Promise<string[]> {
  const modules = rules.filter(({ policy }) => policy.startsWith(MODULE));
  return Promise.all(modules.map(({ policy }) => readFile(resolve(policy.slice(MODULE.length)), 'utf8')));
}

async function loadMerge(path: string): Promise<MergeFunction> {
  let loaded: { readonly merge?: unknown };
  try {
    loaded = await import(pathToFileURL(resolve(path)).href);
  } catch (error) {
    throw new Error(`the module ${path} of conflict-policy cannot be loaded: ${(error as Error).message}`);
  }
  const { merge } = loaded;
  if (typeof merge !== 'function')
    throw new Error(`the module ${path} of conflict-policy exports no function named merge`);
  if (isAsyncFunction(merge))
    throw new Error(
      `the merge function in the conflict-policy module ${path} is async: it must return a string synchronously`,
    );
  return (values) => {
    const merged: unknown = merge(values);
    // An unhandled rejection of this promise would end the process.
    if (merged instanceof Promise) merged.catch(() => {});
    if (typeof merged !== 'string') throw new Error('the merge function did not return a string');
    if (!IS_BYTES.test(merged))
      throw new Error(
        'the merge function returned characters above 0xff: it must return one character per byte',
      );
    return merged;
  };
}

/** Matches strings with one byte per character, the form in which merge functions take and return values. */
const IS_BYTES = /^[\0-\xff]*$/;
