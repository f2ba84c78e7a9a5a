import type { Random } from '../environment.js';

/** Returns 128 random bits as 32 hex digits. */
export function randomId(random: Random): string {
  const words = Array.from({ length: 4 }, () => Math.floor(random.next() * 2 ** 32));
  return words.map((word) => word.toString(16).padStart(8, '0')).join('');
}
