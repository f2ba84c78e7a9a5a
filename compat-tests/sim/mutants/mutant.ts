import type { Plan } from '../simulation.js';

export type Undo = () => void;

/** The protocol with one deliberate mistake in it. */
export interface Mutant {
  readonly name: string;
  /** What it does wrong. */
  readonly mistake: string;
  /** Names of faults without which the mistake does not show, and how often one strikes, ms. */
  readonly faults: readonly string[];
  readonly everyMs?: number;
  /** What else its runs need, besides what the seed decides. */
  readonly plan?: Omit<Partial<Plan>, 'seed' | 'troubles'>;
  /** Its own run, where a random one promises nothing of what it breaks: says what is wrong. */
  readonly scenario?: (seed: number) => readonly string[];
  /** Makes the mistake, in this whole process, until it is undone. */
  make(): Undo;
}

/** A mutant that shows in a run of its own. */
export function inScene(
  name: string,
  mistake: string,
  scenario: Mutant['scenario'],
  make: () => Undo,
): Mutant {
  return { name, mistake, faults: [], scenario, make };
}

/** Makes mutants whose plans have so much in common as `complete` adds to what each says itself. */
export function mutantsOf(
  complete: (own: NonNullable<Mutant['plan']>) => NonNullable<Mutant['plan']>,
  usualMs: number,
): (
  name: string,
  mistake: string,
  faults: readonly string[],
  make: () => Undo,
  plan?: Mutant['plan'],
  everyMs?: number,
) => Mutant {
  return (name, mistake, faults, make, plan = {}, everyMs = usualMs) => ({
    name,
    mistake,
    faults,
    everyMs,
    plan: complete(plan),
    make,
  });
}

const patchedClasses = new Set<string>();

/** The names of what a mutant may patch. A plain object knows no name, so each word of `make` counts too. */
export function patchedBy(mutant: Mutant): string[] {
  patchedClasses.clear();
  mutant.make()();
  return [...patchedClasses, ...String(mutant.make).split(/\W+/)];
}

/**
 * Puts another method in the place of one. It is an error if there is none of that name: a mutant that
 * changes nothing would only seem to be one.
 */
export function replace<This, Args extends unknown[], Result>(
  prototype: object,
  name: string,
  make: (original: (this: This, ...args: Args) => Result) => (this: This, ...args: Args) => Result,
): Undo {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  if (typeof descriptor?.value !== 'function') throw new Error(`there is no method ${name} to replace`);
  patchedClasses.add(prototype.constructor.name);
  Object.defineProperty(prototype, name, { ...descriptor, value: make(descriptor.value) });
  return () => Object.defineProperty(prototype, name, descriptor);
}

/** The same for a property that is worked out. */
export function replaceGetter(prototype: object, name: string, get: () => unknown): Undo {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  if (descriptor?.get === undefined) throw new Error(`there is no property ${name} to replace`);
  patchedClasses.add(prototype.constructor.name);
  Object.defineProperty(prototype, name, { ...descriptor, get });
  return () => Object.defineProperty(prototype, name, descriptor);
}

/** Lets `change` decide what happens before, after or instead of a method. */
export function around<This, Args extends unknown[]>(
  prototype: object,
  name: string,
  change: (self: This, original: (...args: Args) => unknown, ...args: Args) => unknown,
): Undo {
  return replace<This, Args, unknown>(
    prototype,
    name,
    (original) =>
      function (...args) {
        return change(this, original.bind(this), ...args);
      },
  );
}
