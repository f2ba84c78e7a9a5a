import type { Version } from '../key-record.js';
import { liesByName, type VersionType } from '../version-type.js';
import { type ElementMap, forEach, inNameOrder } from './collection.js';
import { LARGE } from './collection-version.js';
import { LargeElements } from './large-elements.js';

/** Elements that are being changed; those of before stay as they are. */
export interface Draft {
  get(name: string): Version | undefined;
  set(name: string, element: Version): void;
  delete(name: string): void;
}

class LargeDraft implements Draft {
  /** They go in together. */
  private readonly written = new Map<string, Version>();
  private readonly gone: string[] = [];

  constructor(private kept: LargeElements) {}

  get elements(): LargeElements {
    return this.rest.withAll(this.written);
  }

  get(name: string): Version | undefined {
    return this.written.get(name) ?? this.rest.get(name);
  }

  set(name: string, element: Version): void {
    this.written.set(name, element);
  }

  delete(name: string): void {
    this.written.delete(name);
    this.gone.push(name);
  }

  /** Removals are made together, when somebody looks. */
  private get rest(): LargeElements {
    if (this.gone.length > 0) this.kept = this.kept.withoutAll(this.gone.splice(0));
    return this.kept;
  }
}

/** What `change` makes of the elements. */
export function changed(before: ElementMap, change: (draft: Draft) => void): ElementMap {
  if (before instanceof LargeElements) {
    const draft = new LargeDraft(before);
    change(draft);
    return draft.elements;
  }
  const draft = new Map<string, Version>();
  forEach(before, (element, name) => draft.set(name, element));
  change(draft);
  return draft;
}

/** In the order that a collection of the type has. */
export function ordered(elements: ElementMap, type: VersionType): ElementMap {
  return liesByName(type) && !(elements instanceof LargeElements) ? inNameOrder(elements) : elements;
}

/** Of elements with the same name the last counts. Many go straight into a tree, so that they are in memory once. */
export function gathered(elements: Iterator<readonly [string, Version]>, type: VersionType): ElementMap {
  const first = new Map<string, Version>();
  while (first.size <= LARGE.above) {
    const next = elements.next();
    if (next.done) return ordered(first, type);
    first.set(...next.value);
  }
  function* all(): Iterable<readonly [string, Version]> {
    yield* first;
    yield* { [Symbol.iterator]: () => elements };
  }
  return LargeElements.of(all(), liesByName(type));
}
