/** The stream cannot go on from where the target is. A new full copy mends that. The message says why. */
export class NewCopyNeeded extends Error {}

/**
 * The target cannot apply what the source has sent. The import stops, and its next start takes a new full
 * copy.
 */
export class CannotApply extends Error {}
