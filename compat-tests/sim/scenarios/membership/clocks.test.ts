import { expect, it } from 'vitest';
import { ALL, QUORUM, SERIAL } from '../../../../cluster/ring/levels.js';
import { judge } from '../../checks/judgement.js';
import { holdings } from '../../checks/replicas.js';
import type { SimNode } from '../../world/sim-node.js';
import { SimWorld } from '../../world/sim-world.js';

/** What nodes do while their clocks are wrong, and what is left of it once they are right. */

const KEY = 'plate';
const SECOND_MS = 1000;
const LONG_MS = 300_000;
/** The others have let a node in again whose clock is right. */
const TRUSTED_MS = 8 * SECOND_MS;

function formed(): { world: SimWorld; first: SimNode } {
  const world = new SimWorld(1, 3);
  world.form();
  return { world, first: world.replicasOf(KEY)[0] };
}

/** The payloads that the nodes' disks hold of the key. */
function payloads({ nodes }: SimWorld, key: string): (string | null)[] {
  return [...holdings(nodes).get(key)!.held.values()].flatMap((sight) =>
    typeof sight.sight === 'string' ? [] : sight.sight.siblings.map(({ value }) => value),
  );
}

it.each([false, true])(
  'a clock that is briefly ahead sweeps no key early; from the start of its process: %s',
  (startsSo) => {
    const { world, first } = formed();
    world.ask(first, { kind: 'expiring', keys: [KEY], value: 'soup', ttlMs: LONG_MS, level: ALL });
    if (startsSo) first.crash();
    first.skewMs = 2 * LONG_MS;
    first.start();
    world.runFor(3 * SECOND_MS);
    first.skewMs = 0;
    world.runFor(TRUSTED_MS);
    expect(payloads(world, KEY)).toEqual(['soup', 'soup', 'soup']);
    expect(world.ask(first, { kind: 'get', keys: [KEY], level: QUORUM }).sights[0].siblings[0].value).toBe(
      'soup',
    );
    world.runFor(LONG_MS);
    expect(payloads(world, KEY)).toEqual([null, null, null]);
    expect(world.checker.violations).toEqual([]);
  },
);

it.each([false, true])(
  'a node that wrote while its clock was far ahead coordinates writes again once that is right; stopped in between: %s',
  (stops) => {
    const { world, first } = formed();
    first.skewMs = LONG_MS;
    world.ask(first, { kind: 'set', keys: [KEY], value: 'one', level: 1 });
    const step = { do: 'set', value: 'five' } as const;
    world.ask(first, { kind: 'step', keys: [`third{${KEY}}`], level: SERIAL, step });
    world.runFor(3 * SECOND_MS);
    if (stops) first.stop();
    world.runFor(SECOND_MS);
    first.skewMs = 0;
    first.start();
    world.runFor(TRUSTED_MS);
    const other = `other{${KEY}}`;
    expect(world.ask(first, { kind: 'set', keys: [KEY], value: 'two' }).failure).toBe(null);
    expect(world.ask(first, { kind: 'set', keys: [other], value: 'three' }).failure).toBe(null);
    expect(
      world.ask(first, { kind: 'step', keys: [other], level: SERIAL, step: { do: 'set', value: 'four' } })
        .failure,
    ).toBe(null);
    expect(world.ask(first, { kind: 'flush', keys: [] }).failure).toBe(null);
    expect(world.ask(first, { kind: 'get', keys: [KEY], level: ALL }).sights[0].siblings).toEqual([]);
    judge(world);
    expect(world.checker.violations).toEqual([]);
  },
);

it('no version gets a future timestamp just after a fast clock is corrected', () => {
  const { world, first } = formed();
  first.skewMs = LONG_MS;
  world.ask(first, { kind: 'set', keys: [KEY], value: 'one', level: 1 });
  world.runFor(300);
  first.skewMs = 0;
  const other = `other{${KEY}}`;
  const third = `third{${KEY}}`;
  const step = { do: 'set', value: 'two' } as const;
  world.ask(first, { kind: 'step', keys: [third], level: SERIAL, step });
  world.ask(first, { kind: 'set', keys: [other], value: 'three' });
  world.runFor(TRUSTED_MS);
  expect(world.ask(first, { kind: 'step', keys: [third], level: SERIAL, step }).failure).toBe(null);
  expect(world.ask(first, { kind: 'set', keys: [other], value: 'three' }).failure).toBe(null);
});

it('a node whose clock was set back coordinates nothing until it is right', () => {
  const { world, first } = formed();
  const set = (value: string): string | null => world.ask(first, { kind: 'set', keys: [KEY], value }).failure;
  expect(set('one')).toBe(null);
  first.skewMs = -LONG_MS;
  expect(set('two')).toMatch(/clock was set back/);
  first.skewMs = 0;
  expect(set('three')).toBe(null);
});

it('a flush through a node whose clock is ahead does not delete later writes', () => {
  const { world, first } = formed();
  first.skewMs = LONG_MS;
  expect(world.ask(first, { kind: 'flush', keys: [] }).failure).toMatch(/nothing was flushed/);
  first.skewMs = 0;
  world.runFor(TRUSTED_MS);
  expect(world.ask(first, { kind: 'set', keys: [KEY], value: 'soup' }).failure).toBe(null);
  world.runFor(LONG_MS);
  expect(payloads(world, KEY)).toEqual(['soup', 'soup', 'soup']);
});
