import { IN_DOUBT } from '../checks/service-watch.js';
import { SURELY_NOT } from '../clients/client-habits.js';
import { errorIn, type Reply } from '../commands/client-link.js';
import type { SimWorld } from '../world/sim-world.js';
import { readAtEnd } from './link-client.js';
import { fill, MOST_POPPED, POP_KINDS, type PopKind, type PopName } from './pop-kinds.js';

const ELEMENT = 'job:';
/**
 * Time within which a blocked client must get an available element, in ms. Time with a busy node does not
 * count, and an outage excuses the delay.
 */
const WAKES_WITHIN_MS = 2500;

/** A point in time, both as simulated time (`at`) and as `ServiceWatch.idleMs`. */
export interface Moment {
  readonly at: number;
  readonly idleMs: number;
}

export function momentOf({ queue, service }: SimWorld): Moment {
  return { at: queue.now, idleMs: service.idleMs };
}

/**
 * Tracks every element of one queue. Only a lost connection excuses a missing element; an error reply does
 * not.
 */
export class CountedQueue {
  readonly kind: PopKind;
  readonly key: string;
  isPrepared: boolean;
  /** Number of pops whose connection was lost before the reply. */
  brokenPops = 0;
  readonly received = new Set<string>();
  /**
   * Elements whose push was acknowledged and that no client has received, with the time of the
   * acknowledgement.
   */
  private readonly due = new Map<string, Moment>();
  private readonly refused = new Set<string>();
  private elements = 0;

  constructor(
    private readonly world: SimWorld,
    private readonly name: PopName,
    readonly tag: string,
  ) {
    this.kind = POP_KINDS[name];
    this.key = `${tag}a`;
    this.isPrepared = this.kind.prepare === undefined;
  }

  nextElement(): string {
    return `${ELEMENT}${++this.elements}`;
  }

  pushed(element: string, reply: Reply): void {
    const error = errorIn(reply);
    if (error === undefined && !this.received.has(element)) this.due.set(element, momentOf(this.world));
    else if (error !== undefined && SURELY_NOT.test(error)) this.refused.add(element);
  }

  popped(reply: Reply, sent: Moment): void {
    const error = errorIn(reply) ?? '';
    if (error === 'connection lost') this.brokenPops++;
    else if (IN_DOUBT.test(error)) this.complain(`a client was told "${error}"`);
    else if (reply === null) this.checkWakeUp(sent);
    for (const element of elementsIn(reply)) {
      if (this.received.has(element)) this.complain(`${element} was received twice`);
      this.received.add(element);
      this.due.delete(element);
    }
  }

  complain(text: string): void {
    this.world.checker.violation(`${this.name} of ${this.key}: ${text}`, this.key);
  }

  /** Checks that no element was lost or duplicated. Call it after the heal, when no client is blocked. */
  check(): void {
    const { kind, received, due, brokenPops } = this;
    if (this.elements === 0) return;
    const left = this.read(kind.left);
    const lost = [...due.keys()].filter((element) => !left.includes(element));
    if (lost.length > brokenPops * MOST_POPPED)
      this.complain(`${lost.join(' ')} reached nobody, and ${brokenPops} connections ended`);
    this.checkOnce([...received, ...left]);
    if (kind.moved === undefined) return;
    const moved = this.read(kind.moved);
    this.checkOnce([...moved, ...left]);
    for (const element of [...received, ...lost])
      if (!moved.includes(element)) this.complain(`${element} was taken, and is not in the target`);
  }

  private checkOnce(elements: readonly string[]): void {
    const seen = new Set<string>();
    for (const element of elements) {
      if (seen.has(element)) this.complain(`${element} exists twice`);
      if (this.refused.has(element)) this.complain(`${element} exists, though its push was refused`);
      seen.add(element);
    }
  }

  private checkWakeUp(sent: Moment): void {
    const { service } = this.world;
    if (!service.isOn || this.brokenPops > 0) return;
    for (const [element, pushed] of this.due) {
      const { at, idleMs } = pushed.at > sent.at ? pushed : sent;
      if (service.idleMs - idleMs > WAKES_WITHIN_MS && !service.hadOutage(at))
        return this.complain(
          `a client timed out beside ${element}, which had lain since ${Math.round(at)} ms`,
        );
    }
  }

  private read(template: string): string[] {
    return elementsIn(readAtEnd(this.world, fill(template, this.tag)) ?? null);
  }
}

function elementsIn(reply: Reply): string[] {
  if (Array.isArray(reply)) return reply.flatMap(elementsIn);
  return typeof reply === 'string' && reply.startsWith(ELEMENT) ? [reply] : [];
}
