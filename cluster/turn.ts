import type { Clock } from './environment.js';

/** What leaves at the end of a turn, in this order: each stage feeds the ones behind it. */
export type Stage = 'commands' | 'disk' | 'peers' | 'clients';

interface Step {
  readonly run: () => void;
  /** null: it runs in every turn. */
  readonly isLeft: (() => boolean) | null;
  isDue: boolean;
}

function runDue(steps: readonly Step[]): void {
  for (const step of steps) {
    if (!step.isDue) continue;
    step.isDue = step.isLeft === null;
    step.run();
    if (step.isLeft?.()) step.isDue = true;
  }
}

/**
 * The end of a turn of the event loop: everything that gathered in it leaves together, in one fixed order: commands that may
 * start now, the disk's batch (whose records also go into the peers' frames), one frame per peer, one write per client.
 */
export class Turn {
  private readonly stages: Readonly<Record<Stage, Step[]>> = {
    commands: [],
    disk: [],
    peers: [],
    clients: [],
  };
  private planned = false;

  constructor(
    private readonly clock: Clock,
    /**
     * Runs the rest of the turn after the disk's callbacks that are due: where a batch is in the log at once, the word of it still goes with this
     * turn's frames and replies.
     */
    private readonly afterDisk: (run: () => void) => void = (run) => run(),
  ) {}

  addStage(stage: Stage, run: () => void): void {
    this.stages[stage].push({ run, isLeft: null, isDue: true });
  }

  /**
   * A stage of a part that has nothing to do in most turns. It runs at the end of those in which the function that is returned was called, and of
   * later ones as long as something `isLeft`.
   */
  addOnDemand(stage: Stage, run: () => void, isLeft: () => boolean = () => false): () => void {
    const step = { run, isLeft, isDue: false };
    this.stages[stage].push(step);
    return () => {
      step.isDue = true;
      this.plan();
    };
  }

  /** Something gathered: the stages run once at the end of this turn. */
  plan(): void {
    if (this.planned) return;
    this.planned = true;
    this.clock.defer(this.run);
  }

  private readonly run = (): void => {
    // What gathers behind its own stage plans the next turn.
    this.planned = false;
    runDue(this.stages.commands);
    runDue(this.stages.disk);
    this.afterDisk(this.send);
  };

  private readonly send = (): void => {
    runDue(this.stages.peers);
    runDue(this.stages.clients);
  };
}
