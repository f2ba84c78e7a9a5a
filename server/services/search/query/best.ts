/** Keeps the first `count` items in an order. */
export class Best<T> {
  /** A binary heap with the worst item on top. */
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
      this.rise(item);
      return undefined;
    }
    if (worst === undefined || this.order(item, worst) >= 0) return item;
    this.sink(item);
    return worst;
  }

  /** Removes all items, and returns them with the best first. */
  takeAll(): T[] {
    return this.items.splice(0).sort(this.order);
  }

  takeWorst(): T | undefined {
    const [worst] = this.items;
    const last = this.items.pop();
    if (this.items.length > 0) this.sink(last!);
    return worst;
  }

  private rise(item: T): void {
    const { items, order } = this;
    let at = items.push(item) - 1;
    for (; at > 0 && order(items[(at - 1) >> 1], item) < 0; at = (at - 1) >> 1)
      items[at] = items[(at - 1) >> 1];
    items[at] = item;
  }

  private sink(item: T): void {
    let at = 0;
    const { items, order } = this;
    for (let child = 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && order(items[child + 1], items[child]) > 0) child++;
      if (order(items[child], item) <= 0) break;
      items[at] = items[child];
      at = child;
    }
    items[at] = item;
  }
}
