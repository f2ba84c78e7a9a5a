/**
 * Where a member is stands in its score: the world is halved 26 times by longitude and 26 times by latitude,
 * and the bits that say which half are taken in turn, longitude first. So the members of any cell of the way
 * there follow each other in the sorted set.
 */
export interface Cell {
  /** Which column and which row, counted from the south-west. */
  readonly x: number;
  readonly y: number;
  /** How often the world was halved each way. */
  readonly step: number;
}

export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

/** The edges of an area, in degrees. */
export interface Area {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

/** What a map in the Mercator projection shows: nothing can be at the poles. */
export const WORLD: Area = { west: -180, east: 180, south: -85.05112878, north: 85.05112878 };
export const FINEST_STEP = 26;
const LOW_BITS = 13;
const FINEST_CELLS = 2 ** FINEST_STEP;

export function cellAt({ longitude, latitude }: Position, step: number, world = WORLD): Cell {
  const share = (at: number, from: number, to: number): number =>
    Math.floor(((at - from) / (to - from)) * 2 ** step);
  return { x: share(longitude, world.west, world.east), y: share(latitude, world.south, world.north), step };
}

export function areaOf({ x, y, step }: Cell): Area {
  const cells = 2 ** step;
  return {
    west: meridian(x, cells),
    east: meridian(next(x), cells),
    south: parallel(y, cells),
    north: parallel(next(y), cells),
  };
}

/** The edge between two of so many columns. */
function meridian(x: number, columns: number): number {
  return WORLD.west + (x / columns) * (WORLD.east - WORLD.west);
}

function parallel(y: number, rows: number): number {
  return WORLD.south + (y / rows) * (WORLD.north - WORLD.south);
}

/** Redis counts in 32 bits, and comes so far with scores that are no positions. */
function next(at: number): number {
  return at === 2 ** 32 - 1 ? 0 : at + 1;
}

/** The lowest score of the cell; those of other cells begin `scoresIn` above it. */
export function firstScore({ x, y, step }: Cell): number {
  const finer = 2 ** (FINEST_STEP - step);
  return interleaved(x * finer, y * finer);
}

export function scoresIn({ step }: Cell): number {
  return 4 ** (FINEST_STEP - step);
}

export function scoreAt(position: Position): number {
  return firstScore(cellAt(position, FINEST_STEP));
}

/** The middle of the smallest cell that the score names; any score names one. */
export function positionOf(score: number): Position {
  const { x, y } = separated(score);
  const longitude = (meridian(x, FINEST_CELLS) + meridian(next(x), FINEST_CELLS)) / 2;
  const latitude = (parallel(y, FINEST_CELLS) + parallel(next(y), FINEST_CELLS)) / 2;
  return {
    longitude: within(longitude, WORLD.west, WORLD.east),
    latitude: within(latitude, WORLD.south, WORLD.north),
  };
}

function within(value: number, least: number, most: number): number {
  return Math.min(Math.max(value, least), most);
}

/**
 * Of numbers up to 2^26, both included: who stands on the eastern or northern edge is beyond the last cell.
 */
function interleaved(x: number, y: number): number {
  const high = spread(x >>> LOW_BITS) * 2 + spread(y >>> LOW_BITS);
  const low = spread(x % 2 ** LOW_BITS) * 2 + spread(y % 2 ** LOW_BITS);
  return high * 4 ** LOW_BITS + low;
}

/** Puts a zero between any two bits of at most 16. */
function spread(bits: number): number {
  let n = bits;
  n = (n | (n << 8)) & 0x00ff00ff;
  n = (n | (n << 4)) & 0x0f0f0f0f;
  n = (n | (n << 2)) & 0x33333333;
  return (n | (n << 1)) & 0x55555555;
}

function separated(score: number): { readonly x: number; readonly y: number } {
  if (score < 0 || score >= FINEST_CELLS ** 2) return separatedBits(asUint64(score));
  const whole = Math.floor(score);
  const high = Math.floor(whole / FINEST_CELLS);
  const low = whole - high * FINEST_CELLS;
  return {
    x: gathered(high >>> 1) * 2 ** LOW_BITS + gathered(low >>> 1),
    y: gathered(high) * 2 ** LOW_BITS + gathered(low),
  };
}

function separatedBits(bits: bigint): { readonly x: number; readonly y: number } {
  const low = Number(bits & 0xffffffffn);
  const high = Number(bits >> 32n);
  return {
    x: gathered(high >>> 1) * 2 ** 16 + gathered(low >>> 1),
    y: gathered(high) * 2 ** 16 + gathered(low),
  };
}

/** Takes every second bit of 32, beginning with the lowest. */
function gathered(bits: number): number {
  let n = bits & 0x55555555;
  n = (n | (n >>> 1)) & 0x33333333;
  n = (n | (n >>> 2)) & 0x0f0f0f0f;
  n = (n | (n >>> 4)) & 0x00ff00ff;
  return (n | (n >>> 8)) & 0xffff;
}

/** As the processors that Redis runs on convert it: ZADD may have given any score. */
function asUint64(score: number): bigint {
  if (score >= 2 ** 64) return 0n;
  if (score < -(2 ** 63)) return 2n ** 63n;
  return BigInt.asUintN(64, BigInt(Math.trunc(score)));
}
