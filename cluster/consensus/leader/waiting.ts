// How long operations wait at a leader, and what they are told when they have waited too long.
import { IN_DOUBT, OUT_OF_TURN } from '../../rpc/index.js';
import { type Proposal, sameProposal } from '../proposal.js';
import { hasOtherWay, inDoubt, isLate, isStep, type Task, takeFrom, tooLate } from '../task.js';
import type { LeaderWorld } from './leader-world.js';
import type { RetryQueue } from './retry-queue.js';
import type { Round } from './rounds.js';

/** Operations wait this long for replicas that are up and do not vote yet, ms. */
export const PATIENCE_MS = 1500;
/** An operation that has waited this long is part of a backlog, ms. */
const BACKLOG_MS = 200;

/** A majority has answered. That is progress on a backlog if the task that it served has waited. */
export function noteProgress(world: LeaderWorld, served: Task | undefined): void {
  if (served !== undefined && world.elapsedMs() - served.sinceMs >= BACKLOG_MS) world.progress.made();
}

/** Ends the tasks whose deadline has expired. A proposed step goes back to its sender, who can ask for its outcome. */
export function expireTasks(
  world: LeaderWorld,
  queue: RetryQueue,
  round: Round | null,
  doubts: Doubts,
): void {
  const cutoff = world.progress.cutoff();
  for (const task of queue.takeLate(cutoff)) {
    // If only a stop of this process has ended the wait, the sender may have time left.
    const isSendersToEnd =
      task.operation.request.incoming !== undefined && world.progress.quietMs < world.requestTimeout();
    if (isStep(task) && isSendersToEnd) world.move(task, tooLate(task), OUT_OF_TURN);
    else world.end(task, tooLate(task));
  }
  const isOver = (task: Task): boolean => isLate(task, cutoff);
  endInDoubt(world, [...takeFrom(round?.tasks ?? [], isOver), ...doubts.takeOut(isOver)]);
}

/** Ends tasks that were proposed. Steps go back to their senders, which can ask another leader for the outcome. */
function endInDoubt(world: LeaderWorld, tasks: readonly Task[]): void {
  for (const task of tasks) {
    if (isStep(task)) world.move(task, inDoubt(task), IN_DOUBT);
    else world.end(task, inDoubt(task));
  }
}

/** The round waits only for this node's disk. Its steps learn their outcome sooner from another leader. */
export function leaveToOthers(world: LeaderWorld, round: Round): void {
  world.diskLags();
  endInDoubt(world, takeFrom(round.tasks, isStep));
}

/** Operations of rounds that were neither won nor certainly lost. */
export class Doubts {
  private rounds: { readonly proposal: Proposal; readonly tasks: Task[] }[] = [];

  get waiting(): number {
    return this.rounds.reduce((sum, { tasks }) => sum + tasks.length, 0);
  }

  add({ proposal, tasks }: Round): void {
    if (tasks.length > 0) this.rounds.push({ proposal, tasks });
  }

  returnSteps(world: LeaderWorld): void {
    endInDoubt(world, this.takeOut(isStep));
  }

  /** Takes out the tasks that are meant; with `of`, only those that wait for this proposal. */
  takeOut(isMeant: (task: Task) => boolean, of?: Proposal): Task[] {
    if (this.rounds.length === 0) return [];
    const rounds = this.rounds.filter(({ proposal }) => of === undefined || sameProposal(proposal, of));
    const taken = rounds.flatMap(({ tasks }) => takeFrom(tasks, isMeant));
    this.rounds = this.rounds.filter(({ tasks }) => tasks.length > 0);
    return taken;
  }
}

/** A period in which enough replicas are up, but too few of them vote. */
export class VoteShortage {
  private sinceMs = 0;
  private seenMs = Number.NEGATIVE_INFINITY;

  /** Notes that it goes on. Returns the tasks that have waited through enough of it, or can do without the register. */
  impatient(tasks: readonly Task[], now: number): Task[] {
    if (now - this.seenMs >= PATIENCE_MS) this.sinceMs = now;
    this.seenMs = now;
    return tasks.filter(
      (task) => now - Math.max(task.sinceMs, this.sinceMs) >= PATIENCE_MS || hasOtherWay(task),
    );
  }
}
