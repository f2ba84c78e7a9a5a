// A follower serves clients between its passes over a long change. Whatever happens meanwhile, the write is
// applied whole or not at all.
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { LAYOUTS, SeriesScene } from '../series/scene.test-support.js';

const FIELDS = 3000;
const PAUSE_MS = 30;

const hset = (count: number, letter: string): string[] => [
  ...['HSET', '{t}hash'],
  ...Array.from({ length: count }, (_, i) => [`f${i}`, letter.repeat(400)]).flat(),
];

/** Pauses take no simulated time by themselves. This stretches and counts them. */
function stretchPauses({ world }: SeriesScene): { count: number } {
  const pauses = { count: 0 };
  for (const { instance } of world.nodes) {
    const { registers, context } = instance!.assembly;
    const { bases } = registers.acceptor;
    const complete = bases.complete.bind(bases);
    const spy = vi.spyOn(bases, 'complete').mockImplementation((bytes, slot, ballot, done, next) => {
      const stretched = (pass: () => void): void => {
        pauses.count++;
        context.clock.setTimer(PAUSE_MS, () => next!(pass));
      };
      complete(bytes, slot, ballot, done, next && stretched);
    });
    onTestFinished(() => spy.mockRestore());
  }
  return pauses;
}

const DISTURBANCES: Readonly<Record<string, (scene: SeriesScene) => void>> = {
  'another write comes': (scene) => void scene.connect().start('HSET {t}hash other 1'),
  'the leader dies': ({ world }) => world.replicasOf('{t}')[0].crash(true),
  'a follower dies': ({ world }) => world.replicasOf('{t}')[1].crash(true),
};

describe.each(LAYOUTS.slice(1, 3))('with $name', (layout) => {
  /** Returns once the followers have begun their first pause, or their second. */
  function begin(pause: number) {
    const scene = new SeriesScene(layout, { cacheBytes: 64 << 20 });
    const { world } = scene;
    expect(scene.ask(hset(2 * FIELDS, 'a'))).toBe(String(2 * FIELDS));
    world.runFor(1000);
    const pauses = stretchPauses(scene);
    expect([scene.ask(hset(10, 'b')), pauses.count]).toEqual(['0', 0]);
    const client = world.replicasOf('{t}')[2];
    const write = scene.connect(client).start(hset(FIELDS, 'c'));
    expect(world.runUntil(() => pauses.count >= 2 * pause)).toBe(true);
    return { scene, client, write };
  }

  describe.each([1, 2])('in pause %i', (pause) => {
    it.each(Object.keys(DISTURBANCES))('a long change is applied if %s', (name) => {
      const { scene, client, write } = begin(pause);
      DISTURBANCES[name](scene);
      expect(write.replies()).toBe('0');
      const firsts = [0, FIELDS - 1, FIELDS].map((i) => scene.askAt(client, `HGET {t}hash f${i}`)[0]);
      expect(firsts).toEqual(['c', 'c', 'a']);
      for (const node of scene.world.nodes) if (!node.running) node.start();
      scene.world.runFor(20_000);
      scene.expectSound();
    });

    it('a flush leaves nothing of a long change', () => {
      const { scene, write } = begin(pause);
      expect([scene.ask('FLUSHALL'), write.replies()]).toEqual(['OK', '0']);
      scene.restart();
      expect(scene.ask('EXISTS {t}hash')).toBe('0');
      scene.expectSound();
    });
  });
});

it("a follower counts its leader's vote, which comes right behind a long change", () => {
  const scene = new SeriesScene(LAYOUTS[1], { cacheBytes: 64 << 20 });
  const [leader, follower] = scene.world
    .replicasOf('{t}')
    .map(({ instance }) => instance!.assembly.registers);
  scene.ask(hset(2 * FIELDS, 'a'));
  scene.world.runFor(1000);
  vi.spyOn(leader.shardLeader(0).commitNotifier, 'hasStraggler', 'get').mockReturnValue(true);
  const votes: string[] = [];
  const whenVoted = follower.acceptor.whenVoted.bind(follower.acceptor);
  follower.acceptor.whenVoted = (slot, ballot, done) =>
    whenVoted(slot, ballot, (own) => {
      votes.push(own.vote);
      done(own);
    });
  expect(scene.ask(hset(FIELDS, 'c'))).toBe('0');
  scene.world.runFor(100);
  expect(votes).toEqual(['yes']);
});
