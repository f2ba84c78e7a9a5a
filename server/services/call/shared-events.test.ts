import { expect, it } from 'vitest';
import type { FactWorld } from '../../../cluster/facts/index.js';
import { Settings } from '../../settings/config/index.js';
import { type EventsSetting, SharedEvents } from './shared-events.js';

const NAME = 'ts-retention-policy';
/** A member that has not met the others yet, and whose disk never fails. */
const WORLD = {
  node: { ready: false },
  store: { putSynced: () => 0, whenOver: (_: unknown, done: (error: null) => void) => done(null) },
} as unknown as FactWorld;

function start(configured: string, nowMs: number, saved?: EventsSetting): [Settings, SharedEvents] {
  const settings = Settings.load({ flags: { [NAME]: configured }, env: {} });
  return [settings, new SharedEvents(saved, WORLD, settings, () => nowMs)];
}

it('a changed setting outlasts a restart, unless the config has been edited since', () => {
  const [settings, shared] = start('1', 1000);
  settings.set([[NAME, '2']]);
  shared.share([NAME], () => {});
  const restarted = ['1', '3'].map((configured) => start(configured, 2000, shared.fact.value)[0].print(NAME));
  expect(restarted).toEqual(['2', '3']);
});

it('a message that names only the event classes leaves the other changes alone', () => {
  const [settings, shared] = start('1', 1000);
  settings.set([[NAME, '2']]);
  shared.share([NAME], () => {});
  shared.answer('1500 Ed', () => {});
  expect(shared.fact.value).toMatchObject({ classes: 'Ed', changes: { [NAME]: { text: '2' } } });
});
