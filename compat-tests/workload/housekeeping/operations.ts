import { installed, PROGRAMS } from '../../programs/list.js';
import { BULL_OPERATIONS } from './bull-operations.js';
import type { Operation } from './operation.js';
import { SIDEKIQ_OPERATIONS } from './sidekiq-operations.js';

export const OPERATIONS: readonly Operation[] = [...BULL_OPERATIONS, ...SIDEKIQ_OPERATIONS];

/** The operations whose library is installed, or can be installed by npm. */
export function available(operations: readonly Operation[]): Operation[] {
  const there = installed(PROGRAMS.filter(({ name }) => operations.some(({ library }) => library === name)));
  return operations.filter(({ library }) => there.some(({ name }) => name === library));
}
