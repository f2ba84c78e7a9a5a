import { expect, it } from 'vitest';
import { Lanes } from './lanes.js';

it('a lane is given up once when its last step ends the moment its hold does', () => {
  const lanes = new Lanes();
  const lane = lanes.of(1);
  const release = lane.hold();
  const laneEntry = lanes.enter(1);
  laneEntry.goOn = () => lane.leave(laneEntry, 'not applied');
  release(1);
  expect(lanes.of(1)).not.toBe(lane);
});

it('a lane that two long scripts hold is held until both have ended', () => {
  const lanes = new Lanes();
  const lane = lanes.of(1);
  const [first, second] = [lane.hold(), lane.hold()];
  first(0);
  expect(lanes.of(1)).toBe(lane);
  const write = lanes.enter(1);
  expect(lane.admits(write, 1)).toBe(false);
  second(0);
  expect(lane.admits(write, 1)).toBe(true);
});
