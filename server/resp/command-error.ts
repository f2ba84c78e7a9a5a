/** Ends a command with this error line, before it has changed anything. */
export class CommandError extends Error {}
