import type { RingState } from '../../../cluster/ring/ring-state.js';
import { ClientLink, errorIn, type Reply } from '../commands/client-link.js';
import { FlushWitness } from '../flushes/flush-witness.js';
import { Flushes } from '../linearizability/flushes.js';
import type { SimWorld } from '../world/sim-world.js';
import { type Choice, KINDS, type Kind, SharedKeys, type Usage } from './shared-keys.js';
import { StepClient, type StepHabits, type Workbench } from './step-client.js';
import { answerOf, callsOf, selecting } from './step-commands.js';

export interface StepPlan extends StepHabits {
  readonly clients: number;
  /** The kinds of shared object to use. The default is all kinds. */
  readonly kinds?: readonly Kind[];
  readonly usages: readonly Usage[];
  /** If true, size thresholds are lowered so that lists of a few elements count as large collections. */
  readonly areLarge?: boolean;
}

/**
 * Share of steps that go to a rarely used set of keys instead of the busy one of the same kind. Those keys
 * often stay untouched through a whole fault.
 */
const QUIET_CHANCE = 0.1;
/** Probability that a step starts a new set of keys, which no node has seen. */
const NEW_CHANCE = 0.005;
const LAST_TRIES = 5;
const BETWEEN_TRIES_MS = 3000;

/** Clients whose steps span slots and databases, and the linearizability check of their histories. */
export class StepWorkload implements Workbench {
  readonly clients: readonly StepClient[];
  readonly flushes: Flushes | undefined;
  unshardedSince: number | undefined;
  orderedSince: number | undefined;
  private readonly objects: SharedKeys[] = [];
  private readonly inUse = new Map<string, SharedKeys>();

  constructor(
    private readonly world: SimWorld,
    private readonly plan: StepPlan,
  ) {
    this.flushes = plan.flushes && new Flushes();
    this.follow(world.rings.latest!);
    world.rings.listeners.add(() => this.follow(world.rings.latest!));
    this.clients = [
      ...Array.from({ length: plan.clients }, (_, i) => new StepClient(world, `u${i}`, this, plan)),
      ...(plan.flushes === undefined ? [] : [new FlushWitness(world, 'witness', this, plan)]),
    ];
  }

  get steps(): number {
    return this.clients.reduce((sum, { steps }) => sum + steps, 0);
  }

  get needsUnsharded(): boolean {
    return this.plan.usages.includes('default');
  }

  pick(isSerial: boolean, wanted?: Kind): SharedKeys | undefined {
    const { random } = this.world;
    const usages = this.plan.usages.filter((usage) =>
      usage === 'default'
        ? !isSerial && this.unshardedSince !== undefined
        : isSerial || usage === 'one slot' || usage === 'any slots',
    );
    if (usages.length === 0) return undefined;
    const [usage, kind] = [random.pick(usages), wanted ?? random.pick(this.plan.kinds ?? KINDS)];
    const place = `${usage} ${kind} ${random.chance(QUIET_CHANCE)}`;
    const known = this.inUse.get(place);
    if (known?.isInUse && !random.chance(NEW_CHANCE)) return known;
    const made = new SharedKeys(kind, usage, this.objects.length, this.flushes);
    this.objects.push(made);
    this.inUse.set(place, made);
    return made;
  }

  /** Reads each key once more after the heal, so that its final value is part of its history. */
  readAll(): void {
    const { world } = this;
    let unread = this.objects.filter(({ isClosed, history }) => !isClosed && history.events.length > 0);
    for (let tries = 1; unread.length > 0 && tries <= LAST_TRIES; tries++) {
      if (tries > 1) world.runFor(BETWEEN_TRIES_MS);
      const link = new ClientLink(world.random.pick(world.nodes), 'SERIAL');
      const failed = new Set<SharedKeys>();
      let left = 0;
      for (const object of unread)
        for (const key of object.keys) {
          left++;
          read(link, object, { step: { do: 'get' }, keys: [key] }, (isRead) => {
            left--;
            if (!isRead) failed.add(object);
          });
        }
      if (!world.runUntil(() => left === 0)) break;
      link.close();
      unread = [...failed];
    }
    for (const { keys } of unread)
      world.checker.violation(`${keys[0].name} could not be read at the end`, keys[0].name);
  }

  judge(): void {
    for (const object of this.objects)
      for (const fault of object.faults()) this.world.checker.violation(fault, object.keys[0].name);
  }

  /**
   * Tracks the newest ring. If it is sharded, the histories of `default` keys are closed, because their steps
   * may be split by slot.
   */
  private follow({ unsharded, shards, epoch }: RingState): void {
    this.orderedSince = unsharded || shards !== undefined ? (this.orderedSince ?? epoch) : undefined;
    this.unshardedSince = unsharded ? (this.unshardedSince ?? epoch) : undefined;
    if (!unsharded) for (const object of this.objects) object.isClosed ||= object.usage === 'default';
  }
}

function read(link: ClientLink, object: SharedKeys, choice: Choice, done: (isRead: boolean) => void): void {
  const calls = callsOf(object, choice);
  const commands = selecting(calls);
  const open = object.history.ask('the judge', choice.step, [choice.keys[0].name]);
  link.send(commands, (replies) => {
    const reply: Reply = replies[commands.indexOf(calls[0].command)];
    const isRead = errorIn(reply) === undefined;
    if (isRead) open.answered(answerOf(object, choice.step, [reply]));
    done(isRead);
  });
}
