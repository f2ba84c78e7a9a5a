import type { RingState } from '../../../cluster/ring/ring-state.js';
import { ClientLink, errorIn, type Reply } from '../commands/client-link.js';
import type { SimWorld } from '../world/sim-world.js';
import { type Choice, KINDS, type Kind, SharedKeys, type Usage } from './shared-keys.js';
import { StepClient, type StepHabits, type Workbench } from './step-client.js';
import { answerOf, callsOf, selecting } from './step-commands.js';

export interface StepPlan extends StepHabits {
  readonly clients: number;
  /** By default all. */
  readonly kinds?: readonly Kind[];
  readonly usages: readonly Usage[];
  /** Lists of a few elements count as large. */
  readonly areLarge?: boolean;
}

/**
 * Of each kind and usage one object is busy. This share of the steps goes to another, which often rests
 * through a whole fault.
 */
const QUIET_CHANCE = 0.1;
/** So often a step goes to new keys, of which no node knows anything. */
const NEW_CHANCE = 0.005;
const LAST_TRIES = 5;
const BETWEEN_TRIES_MS = 3000;

/** Clients whose steps span slots and databases, and the judgement of what they were told. */
export class StepWorkload implements Workbench {
  readonly clients: readonly StepClient[];
  unshardedSince: number | undefined;
  private readonly objects: SharedKeys[] = [];
  private readonly inUse = new Map<string, SharedKeys>();

  constructor(
    private readonly world: SimWorld,
    private readonly plan: StepPlan,
  ) {
    this.follow(world.rings.latest!);
    world.rings.listeners.add(() => this.follow(world.rings.latest!));
    this.clients = Array.from({ length: plan.clients }, (_, i) => new StepClient(world, `u${i}`, this, plan));
  }

  get steps(): number {
    return this.clients.reduce((sum, { steps }) => sum + steps, 0);
  }

  pick(isSerial: boolean): SharedKeys | undefined {
    const { random } = this.world;
    const usages = this.plan.usages.filter((usage) =>
      usage === 'default' ? !isSerial && this.unshardedSince !== undefined : isSerial,
    );
    if (usages.length === 0) return undefined;
    const [usage, kind] = [random.pick(usages), random.pick(this.plan.kinds ?? KINDS)];
    const place = `${usage} ${kind} ${random.chance(QUIET_CHANCE)}`;
    const known = this.inUse.get(place);
    if (known?.isInUse && !random.chance(NEW_CHANCE)) return known;
    const made = new SharedKeys(kind, usage, this.objects.length);
    this.objects.push(made);
    this.inUse.set(place, made);
    return made;
  }

  /** All is healed: each key is read once more, so that what is left is part of its history. */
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

  /** The first node has taken on this ring. If it is sharded, steps that are under way may be cut by slot. */
  private follow({ unsharded, epoch }: RingState): void {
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
