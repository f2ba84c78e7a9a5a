/** Keeps the first `count` items in an order. */
export class Best<T> {
  /** Once it is full, this is a binary heap with the worst item on top. */
  private readonly items: T[] = [];

  constructor(
    private readonly count: number,
    private readonly order: (a: T, b: T) => number,
  ) {}

  /** The item that a better one would replace, or undefined while there is room. */
  get worst(): T | undefined {
    return this.items.length === this.count ? this.items[0] : undefined;
  }

  /** Returns the item that is dropped, which can be the new one. */
  add(item: T): T | undefined {
    const { items, count, worst } = this;
    if (items.length < count) {
      if (items.push(item) === count) for (let at = count >> 1; at >= 0; at--) this.sink(items[at], at);
      return undefined;
    }
    if (worst === undefined || this.order(item, worst) >= 0) return item;
    this.sink(item, 0);
    return worst;
  }

  sorted(): T[] {
    return this.items.toSorted(this.order);
  }

  private sink(item: T, at: number): void {
    const { items, order } = this;
    for (let child = 2 * at + 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && order(items[child + 1], items[child]) > 0) child++;
      if (order(items[child], item) <= 0) break;
      items[at] = items[child];
      at = child;
    }
    items[at] = item;
  }
}
