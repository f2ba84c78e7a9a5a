import { useTinyPages } from '../../../storage/records/tiny-pages.js';
import { brokenBodies } from '../checks/bodies.js';
import { type ClientLink, errorIn } from '../commands/client-link.js';
import { Growth, type Workload } from '../growth/growth.js';
import { cluster, send } from '../scenarios/modes.test-support.js';
import type { Taking } from '../snapshots/taking.js';
import type { ThreeNodes } from '../unsharded/three-nodes.js';
import type { SimNode } from '../world/sim-node.js';
import { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';
import { backUp, restoringCommands } from './backups.js';
import { RuleWriter } from './rule-writer.js';

const BACKUP_CHANCE = 0.1;
const WRITINGS_AFTER_RESTORE = 10;
const MOST_FAULTS_TOLD = 5;

interface SavedFile {
  readonly chunks: Buffer[];
  /** The writer's `answers` when the backup began. */
  readonly begunAt: number;
}

/**
 * Three nodes grow to six under faults (`Growth`), while a writer with rules works and backups are taken. Two
 * of the backups are then restored into new clusters, in which the writer goes on.
 */
export async function seriesThroughGrowth(seed: number): Promise<Growth> {
  const random = new SimRandom(`series ${seed}`);
  const restorePages = random.chance(0.5) ? useTinyPages() : undefined;
  try {
    let workload!: SeriesWorkload;
    const growth = new Growth(seed, {
      joining: 3,
      settings: { sloppy: 'default', cacheBytes: random.pick([0, 1 << 20]) },
      workloadOf: (scene) => {
        workload = new SeriesWorkload(scene, random);
        return workload;
      },
    });
    for (const file of new Set([random.pick(workload.files), workload.files.at(-1)!])) {
      const world = cluster(seed, random.pick([1, 3, 4]), { sharding: random.pick(['auto', 'dynamo']) });
      for (const fault of await faultsAfterRestore(world, file, workload.writer))
        growth.world.checker.violation(`after the restore of a backup at answer ${file.begunAt}: ${fault}`);
    }
    return growth;
  } finally {
    restorePages?.();
  }
}

class SeriesWorkload implements Workload {
  readonly writer: RuleWriter;
  readonly hotKeys: readonly string[];
  /** The backups that have succeeded. */
  readonly files: SavedFile[] = [];
  private taking: Taking | undefined;

  constructor(
    private readonly scene: ThreeNodes,
    private readonly random: SimRandom,
  ) {
    this.writer = new RuleWriter((end) => random.below(end));
    this.hotKeys = this.writer.sources;
    scene.sendCommands(scene.first, this.writer.setup)();
  }

  get acknowledged(): number {
    return this.writer.acknowledged;
  }

  send(link: ClientLink): void {
    const { commands, answered } = this.writer.next();
    link.send(commands, (replies) => {
      answered(replies);
      link.close();
    });
    if (link.isOpen && this.taking?.isOver !== false && this.random.chance(BACKUP_CHANCE))
      this.backUp(link.node);
  }

  judge(): void {
    const { world, first } = this.scene;
    const { writer, files } = this;
    for (const node of world.nodes)
      for (const fault of faultsOn(world, node, writer)) world.checker.violation(`${node.address}: ${fault}`);
    for (const { text } of brokenBodies(world.nodes)) world.checker.violation(text);
    const { length } = files;
    this.backUp(first);
    if (!world.runUntil(() => files.length > length)) throw new Error(`no backup: ${this.taking!.failure}`);
  }

  private backUp(node: SimNode): void {
    const begunAt = this.writer.answers;
    this.taking = backUp(this.scene.world, node, (chunks) => this.files.push({ chunks, begunAt }));
  }
}

function faultsOn(world: SimWorld, node: SimNode, writer: RuleWriter): string[] {
  return writer.faultsIn(send(world, node, ...writer.reads)).slice(0, MOST_FAULTS_TOLD);
}

/** Restores the file, and judges before and after further writes. */
async function faultsAfterRestore(world: SimWorld, file: SavedFile, original: RuleWriter): Promise<string[]> {
  const commands = await restoringCommands(file.chunks);
  const [node] = world.nodes;
  const error = errorIn(send(world, node, ...commands));
  if (error !== undefined) return [error];
  const writer = original.goBackTo(file.begunAt);
  const faults = faultsOn(world, node, writer);
  for (let i = 0; i < WRITINGS_AFTER_RESTORE; i++) {
    const writing = writer.next();
    writing.answered(send(world, node, ...writing.commands));
  }
  if (writer.acknowledged === 0) faults.push('no write succeeds');
  return [...faults, ...faultsOn(world, node, writer), ...world.checker.violations];
}
