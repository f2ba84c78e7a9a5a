import { cellAt, FINEST_STEP, firstScore, type Position } from './cell.js';

const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz';
/** A geohash divides the whole globe, poles included. */
const GLOBE = { west: -180, east: 180, south: -90, north: 90 };

/**
 * The text that geohash.org and others know. It has 55 bits, of which a score knows 52: the last digit is
 * always 0, as in Redis.
 */
export function geohashText(position: Position): string {
  const bits = BigInt(firstScore(cellAt(position, FINEST_STEP, GLOBE)));
  const digits = Array.from({ length: 10 }, (_, i) => ALPHABET[Number((bits >> BigInt(47 - 5 * i)) & 31n)]);
  return `${digits.join('')}0`;
}
