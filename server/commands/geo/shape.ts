import {
  degrees,
  distance,
  EARTH_RADIUS_M,
  latitudeDistance,
  radians,
} from '../../protocol/formats/index.js';
import { type Area, areaOf, type Cell, cellAt, FINEST_STEP, type Position } from './cell.js';
import { areaAround, isInside } from './polygon.js';

/** The area of a geo search: a circle or box around the centre, or a polygon. Lengths are in metres. */
export type Shape =
  | { readonly radius: number }
  | { readonly width: number; readonly height: number }
  | { readonly corners: readonly Position[] };

/** Half the Earth's circumference on a Mercator map, in metres. */
const MERCATOR_MAX = 20037726.37;

/**
 * Returns the position's distance from the centre in metres, or undefined if the position is outside the
 * shape.
 */
export function distanceWithin(shape: Shape, centre: Position, position: Position): number | undefined {
  if ('corners' in shape) return isInside(shape.corners, position) ? distance(centre, position) : undefined;
  if ('radius' in shape) {
    const away = distance(centre, position);
    return away > shape.radius ? undefined : away;
  }
  if (latitudeDistance(position, centre) > shape.height / 2) return undefined;
  const beside = { longitude: centre.longitude, latitude: position.latitude };
  if (distance(position, beside) > shape.width / 2) return undefined;
  return distance(centre, position);
}

/**
 * Returns up to nine cells that cover the shape. They are in the order in which Redis visits them, because
 * unsorted results reveal that order.
 */
export function cellsAround(centre: Position, shape: Shape): readonly Cell[] {
  const bounds = boundsOf(centre, shape);
  const step = stepFor(centre, shape);
  const isCovered = step === 1 || reaches(cellAt(centre, step), bounds);
  const middle = cellAt(centre, isCovered ? step : step - 1);
  const area = areaOf(middle);
  const leavesOut = ([x, y]: readonly [number, number]): boolean =>
    middle.step >= 2 &&
    ((y < 0 && area.south < bounds.south) ||
      (y > 0 && area.north > bounds.north) ||
      (x < 0 && area.west < bounds.west) ||
      (x > 0 && area.east > bounds.east));
  const cells = new Map<string, Cell>();
  for (const way of WAYS) {
    const cell = beside(middle, way);
    if (!leavesOut(way) && !cells.has(`${cell.x} ${cell.y}`)) cells.set(`${cell.x} ${cell.y}`, cell);
  }
  return [...cells.values()];
}

/** The offsets of a cell itself and of its neighbours: north, south, east, west, and then the diagonals. */
const WAYS: readonly (readonly [x: number, y: number])[] = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
];

/** Returns the neighbouring cell at this offset, wrapping around at the edges of the world. */
function beside({ x, y, step }: Cell, [east, north]: readonly [number, number]): Cell {
  const moved = (at: number, by: number): number => (by === 0 ? at : (at + by + 2 ** step) % 2 ** step);
  return { x: moved(x, east), y: moved(y, north), step };
}

/** Returns true if the cell and its neighbours together cover the bounds. */
function reaches(cell: Cell, bounds: Area): boolean {
  const [north, south, east, west] = WAYS.slice(1, 5).map((way) => areaOf(beside(cell, way)));
  return (
    north.north >= bounds.north &&
    south.south <= bounds.south &&
    east.east >= bounds.east &&
    west.west <= bounds.west
  );
}

function boundsOf({ longitude, latitude }: Position, shape: Shape): Area {
  if ('corners' in shape) return areaAround(shape.corners);
  const isCircle = 'radius' in shape;
  const up = degrees((isCircle ? shape.radius : shape.height / 2) / EARTH_RADIUS_M);
  const along = (isCircle ? shape.radius : shape.width / 2) / EARTH_RADIUS_M;
  // Use the shape's latitude nearest to the pole, where a degree of longitude is shortest.
  const nearest = latitude < 0 ? latitude - up : latitude + up;
  const aside = degrees(along / Math.cos(radians(nearest)));
  return {
    west: longitude - aside,
    east: longitude + aside,
    south: latitude - up,
    north: latitude + up,
  };
}

/**
 * Returns a circle's radius, or the distance from the centre to the farthest corner of another shape's
 * bounding box, in metres.
 */
function reachOf(centre: Position, shape: Shape): number {
  if ('radius' in shape) return shape.radius;
  if ('width' in shape) return Math.sqrt((shape.width / 2) ** 2 + (shape.height / 2) ** 2);
  const { west, east, south, north } = areaAround(shape.corners);
  return Math.max(
    ...[west, east].flatMap((longitude) =>
      [south, north].map((latitude) => distance(centre, { longitude, latitude })),
    ),
  );
}

/** Returns the finest grid precision (`Cell.step`) whose cells are still about as large as the shape. */
function stepFor(centre: Position, shape: Shape): number {
  let reach = reachOf(centre, shape);
  if (reach === 0) return FINEST_STEP;
  let step = -1;
  for (; reach < MERCATOR_MAX; reach *= 2) step++;
  const towardsPole = Math.abs(centre.latitude);
  if (towardsPole > 66) step--;
  if (towardsPole > 80) step--;
  return Math.min(Math.max(step, 1), FINEST_STEP);
}
