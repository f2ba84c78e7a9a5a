/**
 * How long a voter's grant of a read lease lasts, in ms (`consensus/read-lease/`). Whatever changes data
 * without the leader's knowledge first waits this long. All nodes must agree on it, so it must not change.
 */
export const READ_LEASE_MS = 250;
