// @module-tag long
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { WriteLoad } from '../harness/load.js';
import { settles } from '../harness/waiting.js';
import { guide, sections } from '../operating/guide.js';
import { Machines, numbered } from '../operating/machines.js';

const [FIRST, SECOND, THIRD, FOURTH, FIFTH] = numbered(1, 2, 3, 4, 5);
/** A writer without rest would leave a small machine no time to move slots. */
const REST_MS = 100;
const TIMEOUT_MS = 600_000;

it('three unsharded nodes under load grow to five as the guide says, and then survive the loss of two', {
  timeout: TIMEOUT_MS,
}, async () => {
  const machines = new Machines();
  onTestFinished(() => machines.end());
  onTestFailed(() => console.error(machines.logs()));
  await machines.start([FIRST, SECOND, THIRD]);
  // In one slot: a slot that differs costs each move several round trips.
  const load = new WriteLoad('{load}', REST_MS);
  const goesOn = (): Promise<number> => {
    const enough = load.acknowledged + 200;
    return settles(
      () => load.acknowledged,
      (count) => count >= enough,
      TIMEOUT_MS / 4,
    );
  };
  expect(await machines.command(FIRST, 'SET', 'before', 'value')).toBe('+OK\r\n');
  load.add(await machines.connect(THIRD));
  await goesOn();

  const { blocks } = sections(guide()).find(({ title }) => title === 'Changing the number of replicas')!;
  const [{ text }] = await machines.carryOut(blocks.slice(0, 1));
  expect(text).toMatch(
    /^OK, but 3 members .*\nonce this is done: with 3 copies .* of 1 node\n(.*\n)*replicas is 5\n/m,
  );
  await Promise.all(blocks.slice(1).map((block) => machines.carryOut([block])));
  expect(await machines.members()).toEqual([FIRST, SECOND, THIRD, FOURTH, FIFTH]);
  expect(await machines.command(FIFTH, 'CONFIG', 'GET', 'replicas')).toMatch(/\n5\r\n$/);
  await expect(machines.run(FIRST, `ringkv replicas 3 --host ${FIRST}`)).rejects.toThrow('first let 2 leave');
  expect(load.errors).toEqual([]);

  await Promise.all([FIRST, SECOND].map((machine) => machines.servers.get(machine)!.stop('SIGKILL')));
  await goesOn();
  await load.stop();
  for (const machine of [FIRST, SECOND]) await machines.dies(machine);
  const reader = await machines.connect(FIFTH);
  expect(await load.check(reader)).toEqual([]);
  expect(await reader.command('RENAME', 'before', 'after')).toBe('+OK\r\n');
  reader.close();

  // The folder was made under another value of the setting.
  await machines.spawn(FIRST, 'ringkv server --config /etc/ringkv.conf --replicas 5');
  const view = await machines.until(
    FIRST,
    ({ members }) => members.filter(({ state }) => state === 'up').length === 4,
  );
  expect(view).toMatchObject({ mode: 'unsharded', replicas: 5 });
});
