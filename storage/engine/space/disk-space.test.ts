import { expect, it } from 'vitest';
import { DiskSpaceMonitor } from './disk-space.js';
import { ballastBytesFor, type DiskUse, diskReserveBytesFor } from './reserve.js';

const [MB, GB] = [2 ** 20, 2 ** 30];
const MEMTABLE = 32 * MB;

function disk(sizeBytes: number, tableBytes: number) {
  const state = {
    tableBytes,
    draftBytes: 0,
    logBytes: 0,
    otherBytes: 0,
    liveBytes: tableBytes,
    isNeeded: true,
    isFlushed: false,
  };
  const ballast = {
    bytes: 0,
    growTo: (bytes: number) => void Object.assign(ballast, { bytes }),
    giveUp: () => void Object.assign(ballast, { bytes: 0 }),
  };
  const freeBytes = (): number =>
    sizeBytes - state.tableBytes - state.draftBytes - state.logBytes - state.otherBytes - ballast.bytes;
  const space = new DiskSpaceMonitor({
    freeBytes,
    use: () => ({ ...state, freeBytes: freeBytes() }),
    liveBytes: () => state.liveBytes,
    memtableBytes: MEMTABLE,
    ballast,
    reserve: () => 'auto',
    isFlushed: () => state.isFlushed,
    isNeeded: () => state.isNeeded,
    measured: () => {},
    changed: () => {},
    gaveUpBallast: () => {},
  });
  // The first measurement makes the ballast.
  space.measure();
  space.measure();
  const pressureAfter = (changes: Partial<typeof state>, isFreeing = false): string => {
    Object.assign(state, changes);
    space.tick(isFreeing);
    return space.pressure;
  };
  /** Lets another program take all but so many bytes. */
  const leave = (bytes: number, isFreeing = false): string => {
    pressureAfter({ otherBytes: state.otherBytes + freeBytes() - bytes }, isFreeing);
    return pressureAfter({}, isFreeing);
  };
  return { space, ballast, pressureAfter, leave };
}

it('the reserve and the ballast follow the data, and not the size of the disk', () => {
  const use = (tableBytes: number): DiskUse => ({
    freeBytes: 5 * GB,
    tableBytes,
    draftBytes: 0,
    logBytes: 0,
  });
  expect(diskReserveBytesFor(use(0), MEMTABLE)).toBeLessThan(400 * MB);
  expect(diskReserveBytesFor(use(GB), MEMTABLE)).toBeGreaterThan(GB);
  expect(diskReserveBytesFor(use(1000 * GB), MEMTABLE)).toBeLessThan(2.5 * GB);
  expect(ballastBytesFor(use(10 * MB), MEMTABLE)).toBe(0);
  expect(ballastBytesFor(use(1000 * GB), MEMTABLE)).toBeLessThan(1.2 * GB);
});

it('a running compaction and long logs do not make a disk full', () => {
  const { pressureAfter } = disk(2.7 * GB, GB);
  expect(pressureAfter({ draftBytes: GB, logBytes: 4 * MEMTABLE })).toBe('near');
  expect(pressureAfter({ draftBytes: 0, tableBytes: 1.1 * GB })).toBe('full');
});

it('a table that takes a moment to be deleted does not make a disk full', () => {
  const { pressureAfter } = disk(2.7 * GB, GB);
  const pressures = [0, GB, 0, GB, GB].map((otherBytes) => pressureAfter({ otherBytes }));
  expect(pressures).toEqual(['near', 'near', 'near', 'near', 'full']);
});

it('a full disk takes data again only with some room to spare', () => {
  const { space, leave } = disk(100 * GB, 10 * GB);
  const { reserveBytes } = space;
  expect([-MB, MB, GB].map((spare) => leave(reserveBytes + spare))).toEqual(['full', 'full', 'near']);
});

it('the ballast goes when the disk has no room, lets no data in, and comes back', () => {
  const { ballast, leave } = disk(100 * GB, 10 * GB);
  const { bytes } = ballast;
  expect([leave(GB), ballast.bytes]).toEqual(['full', bytes]);
  leave(0);
  expect([ballast.bytes, leave(bytes)]).toEqual([0, 'spent']);
  expect([leave(50 * GB), ballast.bytes]).toEqual(['none', bytes]);
});

it('a node that still gets new data keeps its ballast until a flush', () => {
  const { ballast, leave, pressureAfter } = disk(100 * GB, 10 * GB);
  pressureAfter({ isNeeded: false });
  leave(0);
  expect(ballast.bytes).toBeGreaterThan(0);
  pressureAfter({ isFlushed: true });
  expect(ballast.bytes).toBe(0);
});

it('the compaction after a flush gets the ballast, also if the deletes did not need it', () => {
  const { space, ballast, leave, pressureAfter } = disk(100 * GB, 10 * GB);
  pressureAfter({ isNeeded: false });
  leave(200 * MB);
  expect(space.fitsCompaction(300 * MB, true)).toBe(false);
  space.flushed();
  pressureAfter({});
  expect(ballast.bytes).toBeGreaterThan(0);
  expect(space.fitsCompaction(300 * MB, true)).toBe(true);
});

it('writes that use up the reserve wait while space is being freed, but not for ever', () => {
  const { space, leave, pressureAfter } = disk(100 * GB, 10 * GB);
  expect(leave(GB, true)).toBe('full');
  space.logged(MEMTABLE);
  const pressures = Array.from({ length: 22 }, () => pressureAfter({}, true));
  expect(pressures).toEqual([...Array(20).fill('behind'), 'full', 'full']);
  space.logged(MEMTABLE);
  expect([pressureAfter({}, true), pressureAfter({}, false)]).toEqual(['behind', 'full']);
});

/** A disk of which new data has just taken the last bytes above the reserve. */
function reachedWith(liveBytes: number) {
  const reached = disk(100 * GB, 10 * GB);
  reached.leave(reached.space.reserveBytes + MB);
  const pressure = reached.pressureAfter({ liveBytes, tableBytes: 10 * GB + 2 * MB }, true);
  return { ...reached, pressure };
}

it('at the reserve, writes wait for the compaction of deleted data, and are not refused', () => {
  const { pressure, pressureAfter } = reachedWith(GB);
  const pressures = [{}, { draftBytes: GB }, { draftBytes: 0, tableBytes: GB }].map((changes) =>
    pressureAfter(changes, true),
  );
  expect([pressure, ...pressures]).toEqual(['behind', 'behind', 'behind', 'none']);
});

it('that wait ends if no compaction runs or if it takes long, and does not begin again', () => {
  const idle = reachedWith(GB);
  expect([idle.pressureAfter({}, false), idle.pressureAfter({}, true)]).toEqual(['full', 'full']);
  const { pressureAfter } = reachedWith(GB);
  const pressures = Array.from({ length: 21 }, () => pressureAfter({}, true));
  expect(pressures).toEqual([...Array(19).fill('behind'), 'full', 'full']);
});

it('at the reserve, nothing waits for a compaction that would free too little', () => {
  expect(reachedWith(8 * GB).pressure).toBe('full');
  const { space, leave, pressureAfter } = disk(100 * GB, 50 * MB);
  pressureAfter({ liveBytes: 0 });
  expect(leave(space.reserveBytes - 60 * MB, true)).toBe('full');
});

it('data that goes on growing on a full disk is stopped while a compaction still fits', () => {
  const { space, ballast, leave, pressureAfter } = disk(100 * GB, GB);
  let bytes = GB;
  let pressure = leave(space.reserveBytes - MB);
  while (pressure === 'full' && ballast.bytes > 0) {
    bytes += MB;
    pressure = pressureAfter({ tableBytes: bytes, liveBytes: bytes });
  }
  expect([pressure, space.fitsCompaction(bytes + 4 * MEMTABLE, false)]).toEqual(['spent', true]);
  expect(pressureAfter({ liveBytes: bytes - MEMTABLE })).toBe('full');
});

it('a queue may drain from the reserve, although its workers add a little', () => {
  const { leave, pressureAfter } = disk(100 * GB, 10 * GB);
  leave(GB);
  const pressures = [1, -100, -99, -200].map((mb) => pressureAfter({ liveBytes: 10 * GB + mb * MB }));
  expect(new Set(pressures)).toEqual(new Set(['full']));
});
