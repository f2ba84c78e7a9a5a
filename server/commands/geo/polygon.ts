// Geometry for Valkey's BYPOLYGON search. Edges are straight lines on a flat map of longitudes and latitudes.

import { degrees, radians } from '../../protocol/formats/index.js';
import { type Area, type Position, WORLD } from './cell.js';

/**
 * Returns true if the position is inside the polygon by the even-odd rule: a ray from it to the east crosses
 * an odd number of edges.
 */
export function isInside(corners: readonly Position[], { longitude, latitude }: Position): boolean {
  let crossings = 0;
  let previous = corners[corners.length - 1];
  for (const corner of corners) {
    const [east, north] = [previous.longitude - corner.longitude, previous.latitude - corner.latitude];
    const spansRay = corner.latitude > latitude !== previous.latitude > latitude;
    if (spansRay && longitude < (east * (latitude - corner.latitude)) / north + corner.longitude) crossings++;
    previous = corner;
  }
  return crossings % 2 === 1;
}

/**
 * Returns the polygon's centre, from which a search measures distances. It is the mean of the corners as
 * vectors from the Earth's centre.
 */
export function centreOf(corners: readonly Position[]): Position {
  const sum = (term: (longitude: number, latitude: number) => number): number =>
    corners.reduce((all, one) => all + term(radians(one.longitude), radians(one.latitude)), 0);
  const x = sum((longitude, latitude) => Math.cos(latitude) * Math.cos(longitude));
  const y = sum((longitude, latitude) => Math.cos(latitude) * Math.sin(longitude));
  const z = sum((_, latitude) => Math.sin(latitude));
  return { longitude: degrees(Math.atan2(y, x)), latitude: degrees(Math.atan2(z, Math.sqrt(x * x + y * y))) };
}

export function areaAround(corners: readonly Position[]): Area {
  return corners.reduce(
    ({ west, east, south, north }: Area, { longitude, latitude }) => ({
      west: Math.min(west, longitude),
      east: Math.max(east, longitude),
      south: Math.min(south, latitude),
      north: Math.max(north, latitude),
    }),
    { west: WORLD.east, east: WORLD.west, south: WORLD.north, north: WORLD.south },
  );
}
