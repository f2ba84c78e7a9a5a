import type { Position } from './cell.js';

/** The Earth's quadratic mean radius in metres, as in Redis. */
export const EARTH_RADIUS_M = 6372797.560856;

export function radians(degrees: number): number {
  return degrees * (Math.PI / 180);
}

export function degrees(angle: number): number {
  return angle / (Math.PI / 180);
}

/** Returns the distance between two positions in metres, by the haversine formula. */
export function distance(a: Position, b: Position): number {
  const v = Math.sin((radians(b.longitude) - radians(a.longitude)) / 2);
  if (v === 0) return latitudeDistance(a, b);
  const [from, to] = [radians(a.latitude), radians(b.latitude)];
  const u = Math.sin((to - from) / 2);
  return 2 * EARTH_RADIUS_M * Math.asin(Math.sqrt(u * u + Math.cos(from) * Math.cos(to) * v * v));
}

export function latitudeDistance(a: Position, b: Position): number {
  return EARTH_RADIUS_M * Math.abs(radians(b.latitude) - radians(a.latitude));
}
