import { metaKey } from '../../storage/records/index.js';
import type { Member } from '../ring/index.js';
import { type Shortfall, shortfallIn } from './folder-marks.js';
import type { Greeting } from './greeting.js';

/** One run of a node's process, as others remember it. */
export interface ProcessStart {
  /** The start number of the node's data folder, by its name on the disk and on the wire. */
  readonly life: number;
  /** By chance: two starts of two copies of one folder have the same count. */
  readonly boot: number;
  readonly incarnation: number;
  /** Where it was met; '': another identity has been met there since. undefined on a disk from before it was kept. */
  readonly address?: string;
}

/** The row with the latest process starts of all nodes met. */
export const STARTS_ROW = metaKey('lives');

export type SavedStarts = Readonly<Record<string, ProcessStart>>;

/** What a node refused as stale has to go beyond. */
export interface Outlived {
  readonly life: number;
  readonly incarnation: number;
  /** Its folder is older than a forgotten tombstone too. */
  readonly shortfall?: Shortfall | undefined;
}

/** Identities remembered: a cluster of a thousand nodes that all lose their disks three times. The longest known that is no member's goes first. */
const MAX_STARTS = 4096;
/** A disk that was replaced may have been started so often at most without having been met. */
const UNSEEN_STARTS = 1000;
/** That of no process. */
const NO_BOOT = -1;

/**
 * Remembers the latest start of every node met. A node whose data folder is older than that (a backup was restored, a machine was
 * set back to a snapshot) has forgotten writes of its own that others have. It must not go on under the name it made them with, or
 * its next version of a key would claim to have seen them, and they would be repaired away (riak_kv#679, the amnesia).
 *
 * So has a disk in whose place another was met: it knows nothing of what was chosen since with the votes of that one.
 */
export class ProcessStarts {
  private readonly starts: Map<string, ProcessStart>;

  constructor(
    saved: Readonly<Record<string, ProcessStart>> = {},
    private readonly displaced: (nodeId: string) => void = () => {},
  ) {
    this.starts = new Map(Object.entries(saved));
  }

  /** Why this node cannot be let in; null when it can. `byMark`: the objection of `FolderMarks`, which is told with this one to spare a restart. */
  objection({ nodeId, life, boot }: Greeting, byMark: string | null = null): string | null {
    const known = this.starts.get(nodeId);
    if (known === undefined || life > known.life || (life === known.life && boot === known.boot))
      return byMark;
    return `${byMark === null ? '' : `${byMark}; `}its data folder is older than what was seen of it: life ${known.life}, incarnation ${known.incarnation}`;
  }

  /** Takes note of a node that was let in, besides those that are members now. True when it is a start not met before. */
  met(
    { nodeId, life, boot, incarnation, busAddress: address }: Greeting,
    members: readonly Pick<Member, 'nodeId'>[],
  ): boolean {
    const known = this.starts.get(nodeId);
    if (known?.life === life && known.boot === boot && known.address === address) return false;
    this.starts.delete(nodeId);
    this.outlive(address);
    if (this.starts.size === MAX_STARTS) this.forgetOne(members);
    this.starts.set(nodeId, { life, boot, incarnation, address });
    return true;
  }

  /** Whoever was at this address until now is not let in again with the memory it has. */
  private outlive(address: string): void {
    for (const [nodeId, one] of this.starts) {
      if (one.address !== address) continue;
      this.starts.set(nodeId, { ...one, life: one.life + UNSEEN_STARTS, boot: NO_BOOT, address: '' });
      this.displaced(nodeId);
    }
  }

  private forgetOne(members: readonly Pick<Member, 'nodeId'>[]): void {
    const present = new Set(members.map(({ nodeId }) => nodeId));
    const known = [...this.starts.keys()];
    this.starts.delete(known.find((nodeId) => !present.has(nodeId)) ?? known[0]);
  }

  /** To be kept on disk, and given to the constructor. */
  get all(): Readonly<Record<string, ProcessStart>> {
    return Object.fromEntries(this.starts);
  }
}

/**
 * What the refused node reads in an `objection`; undefined when it was refused for another reason. `mark`: that of its folder, which may have
 * risen while its greeting was on the way.
 */
export function outlivedBy(reason: string, mark = 0): Outlived | undefined {
  const match = /older than what was seen of it: life (\d{1,15}), incarnation (\d{1,5})$/.exec(reason);
  const asked = shortfallIn(reason);
  const shortfall = asked !== undefined && asked.mark > mark ? asked : undefined;
  if (match === null && shortfall === undefined) return undefined;
  return { life: Number(match?.[1] ?? 0), incarnation: Number(match?.[2] ?? 0), shortfall };
}
