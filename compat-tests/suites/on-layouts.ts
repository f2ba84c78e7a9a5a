// Declares a suite or a test once for each layout. `%s` in a title stands for the layout. The variant in
// Dynamo mode is long, so projects.ts counts each file that imports this one as having long tests.
import { describe, it } from 'vitest';
import type { Layout } from '../harness/layouts.js';

const optionsFor = (layout: Layout) => ({ tags: layout === 'three Dynamo nodes' ? ['long'] : [] });

export function describeOn(layouts: readonly Layout[], title: string, suite: (layout: Layout) => void): void {
  for (const layout of layouts)
    describe(title.replace('%s', layout), optionsFor(layout), () => suite(layout));
}

export function itOn(
  layouts: readonly Layout[],
  title: string,
  test: (layout: Layout) => Promise<void>,
): void {
  for (const layout of layouts) it(title.replace('%s', layout), optionsFor(layout), () => test(layout));
}
