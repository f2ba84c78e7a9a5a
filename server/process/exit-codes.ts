// How a node ends, for whoever supervises it (docs/deploying.md). 0: it was stopped or has left the cluster;
// 3: it was taken out.

/** It could not start or go on. */
export const EXIT_FAILED = 1;
/** A wrong setting: starting again does not mend it. */
export const EXIT_SETTINGS = 2;

/** The exit code of a node that is no member of its cluster any more, and did not leave by itself. */
export const EXIT_REMOVED = 3;
