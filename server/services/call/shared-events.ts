import { type FactWorld, SharedFact } from '../../../cluster/facts/index.js';
import { metaKey } from '../../../storage/records/index.js';
import type { Settings } from '../../settings/config/index.js';

export const EVENTS_ROW = metaKey('keyspace events');
/** The number of the query that sends an `EventsSetting` to a peer. */
export const TELL_EVENTS = 86;

const NAME = 'notify-keyspace-events';

export interface EventsSetting {
  /**
   * When the value was set, in Unix ms. It is higher than that of any earlier value that the setting node
   * knew.
   */
  readonly setAt: number;
  readonly classes: string;
}

/**
 * The value that `CONFIG SET` last gave `notify-keyspace-events` on any member, as a shared fact. A node that
 * starts later adds the classes of its own config. A single node forgets the value when it stops, as Redis
 * does.
 */
export class SharedEvents {
  readonly fact: SharedFact<EventsSetting>;
  private readonly configured: string;
  private readonly startedMs: number;

  constructor(
    saved: EventsSetting | undefined,
    private readonly world: FactWorld,
    private readonly settings: Settings,
    private readonly nowMs: () => number,
  ) {
    this.configured = settings.values.notifyKeyspaceEvents;
    this.startedMs = nowMs();
    this.fact = new SharedFact(
      world,
      {
        row: EVENTS_ROW,
        merge: (own, told) =>
          (told.setAt === own.setAt ? told.classes > own.classes : told.setAt > own.setAt) ? told : own,
        isWorthTelling: ({ setAt }) => setAt > 0 && world.node.ready,
        tell: (peer, { setAt, classes }, done) =>
          world.node.query(peer, TELL_EVENTS, `${setAt} ${classes}`, (answer) => done(answer === '1')),
      },
      saved ?? { setAt: 0, classes: '' },
    );
    this.fact.onChange = () => this.apply();
    if (saved !== undefined) this.apply();
  }

  /**
   * Call this after a `CONFIG SET` of the settings in `names`. It shares `notify-keyspace-events` if that is
   * among them, and calls `done` once the live members have the value.
   */
  share(names: readonly string[], done: () => void): void {
    const { fact, world } = this;
    const isSingle = world.node.ready && world.node.topology.alone && fact.value.setAt === 0;
    if (isSingle || !names.some((name) => name.toLowerCase() === NAME)) return done();
    const setAt = Math.max(this.nowMs(), fact.value.setAt + 1);
    const value = { setAt, classes: this.settings.values.notifyKeyspaceEvents };
    // The value applies on this node even without a majority. The other members get it when they return.
    fact.take(value, () => (world.node.ready ? fact.change(value, done) : done()));
  }

  answer(payload: string, reply: (answer: string) => void): void {
    const [setAt, classes = ''] = payload.split(' ');
    this.fact.take({ setAt: Number(setAt), classes }, (failure) => reply(failure === null ? '1' : '0'));
  }

  private apply(): void {
    const { setAt, classes } = this.fact.value;
    const due = setAt < this.startedMs ? classes + this.configured : classes;
    if (due !== this.settings.values.notifyKeyspaceEvents) this.settings.set([[NAME, due]]);
  }
}
