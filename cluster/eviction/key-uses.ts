import type { DataKey } from '../../storage/records/index.js';
import { fnv1a, hlcToMs, type KeyRecord, type Version } from '../../storage/values/index.js';
import type { NodeContext } from '../node-part.js';
import type { StoredKey } from '../replication/index.js';
import { type FrameReader, Message, type PeerId } from '../rpc/index.js';
import type { ClusterSettings } from '../settings.js';
import { liveVersion, type Policy } from './policy.js';
import { UseTable, useId } from './use-table.js';

type Written = Pick<Version, 'hlc'>;

/** Of `cache-size`, beside it. */
const TABLE_SHARE = 1 / 4;
/** The table's unit of time. Its times wrap, so it tells idle times of up to `MAX_IDLE_MS`: about 200 days. */
const TIME_MS = 16;
const MAX_IDLE_MS = 2 ** 30 * TIME_MS;
/** The lowest bit of a time: RESTORE has set it, and it holds although the key was written later. */
const RESTORED = 1;
/** Redis's counter begins here, so that a new key does not go at once, and ends there (`evict.c`). */
const LFU_FIRST = 5;
const LFU_LAST = 255;
const MINUTE_MS = 60_000;
/** Uses for a peer leave with the next tick, or when there are so many. */
const USES_AT_ONCE = 4096;

/**
 * When keys were used and how often, by the clients of all nodes. A node tells the key's replicas of each use, in batches that may be lost.
 * Nothing of it is on the disk: a key without an entry counts as last used when it was written.
 */
export class KeyUses {
  /** The policy that the uses are noted for; undefined: no node has a bound, and none are. */
  policy: Policy | undefined;
  private table: UseTable | undefined;
  /** By peer: ids that it has yet to be told. */
  private readonly untold: number[][] = [];

  constructor(
    private readonly context: NodeContext,
    private readonly settings: Pick<ClusterSettings, 'eviction' | 'cacheSize'>,
  ) {}

  get isOn(): boolean {
    return this.table !== undefined;
  }

  get areCounted(): boolean {
    return this.policy?.order === 'lfu';
  }

  get bytes(): number {
    return this.table?.bytes ?? 0;
  }

  noteFor(policy: Policy | undefined): void {
    this.policy = policy;
    if (policy === undefined) this.table = undefined;
    else
      this.table ??= new UseTable(
        () => this.settings.cacheSize() * TABLE_SHARE,
        (place) => this.coldnessAt(place, this.context.clock.now()),
      );
  }

  /** A command is about to use the key, which has this record. */
  touch({ db, slot, key }: StoredKey, record: KeyRecord | null, isWrite: boolean, now: number): void {
    if (!isWrite && this.policy!.order === 'lrm') return;
    if (liveVersion(record, this.context.store.writers) === undefined) return;
    const id = useId(db, fnv1a(key));
    const { self, alone } = this.context.topology();
    if (alone) return this.note(id, now);
    for (const replica of this.context.topology().replicas(slot)) {
      if (replica === self) this.note(id, now);
      else {
        this.untold[replica] ??= [];
        if (this.untold[replica].push(id) === USES_AT_ONCE) this.tell(replica);
      }
    }
  }

  /** RESTORE has written the key with this past. */
  restore({ db, slot, key }: StoredKey, idleMs = 0, count = LFU_FIRST): void {
    const id = useId(db, fnv1a(key));
    const topology = this.context.topology();
    const idle = this.areCounted ? 0 : Math.min(idleMs, MAX_IDLE_MS / 2);
    for (const replica of topology.replicas(slot)) {
      if (replica === topology.self) this.set(id, idle, count);
      else {
        const out = this.context.transport.writer(replica);
        if (out === undefined) continue;
        out.begin();
        out.u8(Message.KeyRestored);
        out.u32(id);
        out.f64(idle);
        out.u8(count);
        out.end();
      }
    }
  }

  /** The key has come to life by the version `born`, or is gone: the uses of an earlier life do not count. */
  forget({ db, hash }: DataKey, born: Version | undefined): void {
    const place = this.table!.find(useId(db, hash));
    if (place < 0) return;
    const now = this.context.clock.now();
    // A replica may hear of the first uses before it has the key.
    const isEarlier =
      born === undefined ||
      (!this.isRestored(place) && this.idleAt(place, now) > idleSince(born, now) + 2 * TIME_MS);
    if (isEarlier) this.table!.remove(place);
  }

  idleMs(db: number, hash: number, version: Written, now: number): number {
    const place = this.placeOf(db, hash);
    return place < 0 ? idleSince(version, now) : this.idleAt(place, now, hlcToMs(version.hlc));
  }

  /** Redis's logarithmic counter. */
  frequency(db: number, hash: number, version: Written, now: number): number {
    const place = this.placeOf(db, hash);
    return place < 0 ? this.decayed(LFU_FIRST, idleSince(version, now), now) : this.countAt(place, now);
  }

  /** Above 0, and the higher the sooner the key goes. Twice as cold is twice as long idle, or one step less of the counter. */
  coldness(db: number, hash: number, version: Written, now: number): number {
    const idleMs = this.idleMs(db, hash, version, now);
    return this.areCounted ? rarity(this.frequency(db, hash, version, now), idleMs) : 1 + idleMs;
  }

  tellAll(): void {
    for (const peer of this.untold.keys()) if (this.untold[peer]?.length > 0) this.tell(peer);
  }

  onUsed(body: FrameReader): boolean {
    const now = this.context.clock.now();
    while (body.left >= 4) this.note(body.u32(), now);
    return body.finished;
  }

  onRestored(body: FrameReader): boolean {
    const [id, idleMs, count] = [body.u32(), body.f64(), body.u8()];
    if (body.finished) this.set(id, idleMs, count);
    return body.finished;
  }

  private tell(peer: PeerId): void {
    const ids = this.untold[peer].splice(0);
    const out = this.context.transport.writer(peer);
    if (out === undefined) return;
    out.begin();
    out.u8(Message.KeysUsed);
    for (const id of ids) out.u32(id);
    out.end();
  }

  private note(id: number, now: number): void {
    const { table } = this;
    if (table === undefined) return;
    const known = table.find(id);
    let count = known < 0 || !this.areCounted ? LFU_FIRST : this.countAt(known, now);
    if (this.areCounted && count < LFU_LAST) {
      const uses = Math.max(0, count - LFU_FIRST) * this.settings.eviction.lfuLogFactor + 1;
      if (this.context.random.next() * uses < 1) count++;
    }
    const place = known < 0 ? table.add(id) : known;
    table.times[place] = timeOf(now);
    table.counts[place] = count;
  }

  private set(id: number, idleMs: number, count: number): void {
    const { table } = this;
    if (table === undefined) return;
    const known = table.find(id);
    const place = known < 0 ? table.add(id) : known;
    table.times[place] = timeOf(this.context.clock.now() - idleMs) | RESTORED;
    table.counts[place] = count;
  }

  private placeOf(db: number, hash: number): number {
    return this.table?.find(useId(db, hash)) ?? -1;
  }

  private isRestored(place: number): boolean {
    return (this.table!.times[place] & RESTORED) !== 0;
  }

  private idleAt(place: number, now: number, writtenMs = 0): number {
    const idleMs = Math.max(0, (timeOf(now) - (this.table!.times[place] & ~RESTORED)) >> 1) * TIME_MS;
    return this.isRestored(place) ? idleMs : Math.min(idleMs, Math.max(0, now - writtenMs));
  }

  private countAt(place: number, now: number): number {
    return this.decayed(this.table!.counts[place], this.idleAt(place, now), now);
  }

  private coldnessAt(place: number, now: number): number {
    const idleMs = this.idleAt(place, now);
    return this.areCounted ? rarity(this.countAt(place, now), idleMs) : idleMs;
  }

  /** By the minutes that have begun meanwhile, as in Redis: a key that is used every few seconds decays too. */
  private decayed(count: number, idleMs: number, now: number): number {
    const { lfuDecayTime } = this.settings.eviction;
    if (lfuDecayTime === 0) return count;
    const minutes = Math.floor(now / MINUTE_MS) - Math.floor((now - idleMs) / MINUTE_MS);
    return Math.max(0, count - Math.floor(minutes / lfuDecayTime));
  }
}

function timeOf(unixMs: number): number {
  return Math.floor(unixMs / TIME_MS) << 1;
}

function idleSince({ hlc }: Written, now: number): number {
  return Math.max(0, now - hlcToMs(hlc));
}

/** Of keys with the same counter the one that is idle for longer goes first. */
function rarity(count: number, idleMs: number): number {
  return (1 + idleMs / (idleMs + MINUTE_MS)) / 2 ** count;
}
