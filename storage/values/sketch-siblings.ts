import { hlcToMs } from './hlc-time.js';
import { isDeletion, isNeverWritten, type Version } from './key-record.js';
import { isSketch, unionOfSketches } from './sketch.js';
import { writtenAt } from './stamps.js';

/**
 * Merges a key's concurrent HyperLogLogs into the newest one, so that the elements from both sides of a
 * partition count. Returns undefined if the newest version is not a HyperLogLog, or there is nothing to
 * merge.
 *
 * A deletion, or a value of another kind, hides all older versions. An expiry ends the key on all sides: it
 * removes every version written before the expiry time, even if its writer did not know of the expiry. It
 * does not matter which replicas have swept an expired version, because a swept version keeps its expiry
 * time.
 */
export function unitedSketch(siblings: readonly Version[]): Version | undefined {
  const written = siblings.filter((version) => !isNeverWritten(version));
  const [newest] = written;
  if (newest === undefined || written.length < 2 || !isSketch(newest)) return undefined;
  const newestAt = hlcToMs(writtenAt(newest));
  const endedAt = Math.max(0, ...written.map(({ expireAt }) => (expireAt <= newestAt ? expireAt : 0)));
  const sketches = [newest.payload];
  let { expireAt } = newest;
  for (const version of written.slice(1)) {
    if (hlcToMs(writtenAt(version)) < endedAt || isDeletion(version)) break;
    if (version.expireAt !== 0 && (expireAt === 0 || version.expireAt < expireAt))
      expireAt = version.expireAt;
    if (!isSketch(version)) break;
    sketches.push(version.payload);
  }
  const payload = unionOfSketches(sketches);
  return payload === undefined ? undefined : { ...newest, payload, expireAt };
}
