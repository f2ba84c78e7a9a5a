import { createHash } from 'node:crypto';
import type { Log } from '../../../cluster/environment.js';
import type { MemberView } from '../../../cluster/membership/index.js';

/**
 * Says so when a member goes by other conflict policies than this node: what clients see, and what writes
 * that read first supersede, depends on who coordinates then. It is no reason to refuse each other: policies
 * are changed node by node.
 */
export class PolicyWatch {
  /** Short, for others to compare. */
  readonly name: string;
  private odd = new Set<string>();

  constructor(
    /** The table as it would be written in a file, and the text of each module in it. */
    parts: readonly string[],
    private readonly log: Pick<Log, 'warn'>,
  ) {
    this.name = createHash('sha256').update(parts.join('\0')).digest('hex').slice(0, 16);
  }

  /** To be called now and then. */
  warnOfMismatch(views: readonly MemberView[]): void {
    const odd = new Set<string>();
    for (const { facts } of views)
      if (facts?.policies !== undefined && facts.policies !== this.name) odd.add(facts.address);
    const found = [...odd].filter((address) => !this.odd.has(address));
    this.odd = odd;
    if (found.length === 0) return;
    this.log.warn(
      {},
      `conflict-policy, or a module in it, is not the same on ${found.join(', ')} as here: make it the same on all nodes. Until then clients may read different values, and writes may be lost`,
    );
  }
}
