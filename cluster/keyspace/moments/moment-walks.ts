import { LeaderWalks, type LeaderWalksWorld, type Walker } from '../leader-walks.js';
import { pickKey } from '../random-key.js';
import type { KeyList, KeyListPart, Walks } from '../walks.js';
import type { ClusterMoments } from './cluster-moments.js';
import type { MomentTry } from './moment-try.js';

/** Returns walks of the leaders whose `list` and `size` show all shards at one moment. */
export function walksAtOneMoment(moments: ClusterMoments, world: LeaderWalksWorld, walker: Walker): Walks {
  const walksIn = (moment: MomentTry | undefined): Walks =>
    new LeaderWalks(moment ? { ...world, leaderReads: moment, moment } : world, walker);
  const isWanted = (): boolean => walker.isWanted();
  const walks: Walks = {
    scan: (...page) => new LeaderWalks(world, walker).scan(...page),
    list(db, list, done, filter) {
      const start = (moment: MomentTry | undefined, ended: typeof done): (() => void) => {
        const own = new ListOfTry(list);
        walksIn(moment).list(db, own, ended, filter);
        return () => own.forget();
      };
      moments.read({ db, start, isWanted, done });
    },
    size(db, done, slots) {
      let size = 0;
      const start = (
        moment: MomentTry | undefined,
        ended: (failure: string | null) => void,
      ): (() => void) => {
        const counted: typeof done = (failure, keys) => {
          size = keys;
          ended(failure);
        };
        walksIn(moment).size(db, counted, slots);
        return () => {};
      };
      moments.read({ db, start, isWanted, done: (failure) => done(failure, size) });
    },
    randomKey: (db, done, slots) => pickKey(walks, world.random, db, done, slots),
  };
  return walks;
}

/** The parts that one try adds to a list. A walk that goes on after `forget` adds nothing. */
class ListOfTry implements KeyList {
  private readonly parts = new Set<KeyListPart>();
  private isForgotten = false;

  constructor(private readonly list: KeyList) {}

  get isFull(): boolean {
    return this.isForgotten || this.list.isFull;
  }

  newPart(): KeyListPart {
    const part = this.isForgotten ? undefined : this.list.newPart();
    if (part !== undefined) this.parts.add(part);
    return {
      add: (keys) => this.parts.has(part!) && part!.add(keys),
      drop: () => this.parts.delete(part!) && part!.drop(),
    };
  }

  forget(): void {
    this.isForgotten = true;
    for (const part of this.parts) part.drop();
    this.parts.clear();
  }
}
