import { DamagedSketch, isSketch, Sketch } from '../../../storage/values/index.js';
import { CommandError } from '../../connections/resp/index.js';
import { type Call, KEEP_EXPIRY, shortText } from '../../execution/table/index.js';

/** What the key counts; undefined: there is none. Ends the command where it holds something else. */
export function readSketch(call: Call, key: string): Sketch | undefined {
  const value = call.read(key);
  if (value === undefined) return undefined;
  const payload = shortText(value);
  if (!isSketch({ type: value.type, payload }))
    throw new CommandError('WRONGTYPE Key is not a valid HyperLogLog string value.');
  return Sketch.of(payload);
}

/** Puts it in the place of what the key held; its expiry stays. */
export function writeSketch(call: Call, key: string, sketch: Sketch): void {
  call.write(key, sketch.payload, KEEP_EXPIRY);
}

/** A command that says so where a HyperLogLog is damaged, and then changes nothing. */
export function ofSketches(run: (call: Call) => void): (call: Call) => void {
  return (call) => {
    try {
      run(call);
    } catch (error) {
      if (!(error instanceof DamagedSketch)) throw error;
      call.reply.error('INVALIDOBJ Corrupted HLL object detected');
    }
  };
}
