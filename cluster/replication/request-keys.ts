/** A key, in the database in which it is stored. */
export interface StoredKey {
  readonly db: number;
  readonly slot: number;
  readonly key: string;
}

/** More keys than this are found through a Map instead of by looking at each. */
const FEW_KEYS = 24;
/** Kept for the next command when a request is used again: most commands have few keys. */
const KEPT_KEYS = 8;

/** The keys that a request may touch, in their order. */
export class RequestKeys {
  count = 0;
  /** What stands behind the first `count` is left from a command before. */
  private list: { db: number; slot: number; key: string }[] = [];
  /** Of more than a few keys: their places, by database. */
  private placeOfKey: Map<string, number>[] | null = null;

  at(index: number): StoredKey {
    return this.list[index];
  }

  /** Of the first key. */
  get slot(): number {
    return this.list[0].slot;
  }

  /** Whether all lie in one slot; true for one key. */
  get inOneSlot(): boolean {
    for (let i = 1; i < this.count; i++) if (this.list[i].slot !== this.list[0].slot) return false;
    return true;
  }

  add(db: number, slot: number, key: string): void {
    const index = this.count++;
    // A list that is pushed to takes room for 17.
    if (this.list.length === 0) this.list = [{ db, slot, key }];
    else if (index === this.list.length) this.list.push({ db, slot, key });
    else {
      const kept = this.list[index];
      kept.db = db;
      kept.slot = slot;
      kept.key = key;
    }
    if (this.placeOfKey !== null) this.note(index);
    else if (this.count > FEW_KEYS) {
      this.placeOfKey = [];
      for (let i = 0; i < this.count; i++) this.note(i);
    }
  }

  /** The key's place; -1: it is none of them. */
  indexOf(db: number, key: string): number {
    if (this.placeOfKey !== null) return this.placeOfKey[db]?.get(key) ?? -1;
    for (let i = 0; i < this.count; i++) if (this.list[i].key === key && this.list[i].db === db) return i;
    return -1;
  }

  /** Ready for the next command. */
  clear(): void {
    if (this.list.length > KEPT_KEYS) this.list.length = KEPT_KEYS;
    this.count = 0;
    this.placeOfKey = null;
  }

  /** The same, and no key stays in memory until then. */
  letGo(): void {
    this.clear();
    for (const kept of this.list) kept.key = '';
  }

  private note(index: number): void {
    const { db, key } = this.list[index];
    this.placeOfKey![db] ??= new Map();
    this.placeOfKey![db].set(key, index);
  }
}
