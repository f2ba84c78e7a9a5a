/**
 * What a tool says of an error reply that means that a command of its own is gone; undefined: the error is
 * another.
 */
export function missingCommand(error: string): string | undefined {
  const name = /^ERR unknown command ['`](.*?)['`]/.exec(error)?.[1];
  if (name === undefined) return undefined;
  return `this failed because it needs the command ${name.toUpperCase()}, which the server does not know: is there a rename-command line for it?`;
}
