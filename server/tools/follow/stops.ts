/**
 * The stream cannot continue from the target's position, so a new full copy is needed. The message says why.
 */
export class NewCopyNeeded extends Error {}

/**
 * The target cannot apply what the source has sent. The import stops, and its next start takes a new full
 * copy.
 */
export class CannotApply extends Error {}
