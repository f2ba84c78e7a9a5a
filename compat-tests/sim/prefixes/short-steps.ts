import { REHASH_STEP } from '../../../storage/indexes/rehash.js';

/** Makes a rehash of a few keys take many steps, between which faults strike. Returns what undoes that. */
export function useShortRehashSteps(): () => void {
  const usual = { ...REHASH_STEP };
  Object.assign(REHASH_STEP, { rows: 3, moves: 1 });
  return () => void Object.assign(REHASH_STEP, usual);
}
