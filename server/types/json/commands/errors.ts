import { CommandError } from '../../../protocol/resp/index.js';

/** RedisJSON's error texts, to the letter. Some have no code. */
export const JsonErrors = {
  wrongType: 'Existing key has wrong Redis type',
  noKey: "ERR could not perform this operation on a key that doesn't exist",
  notAtRoot: 'ERR new objects must be created at the root',
  notStatic: 'ERR wrong static path',
  outOfBounds: 'ERR index out of bounds',
  noElement: 'ERR array index out of range',
  notInteger: "Couldn't parse as integer",
  noPath: 'ERR Path does not exist',
  noArray: 'ERR Path does not exist or not an array',
  noObject: 'ERR Path does not exist or not an object',
  noString: 'ERR Path does not exist or not a string',
  noBoolean: 'ERR Path does not exist or not a bool',
  noNumber: 'ERR Path does not exist or does not contains a number',
  badOperand: 'bad input number',
  overflow: 'ERR numeric overflow',
  notFinite: 'ERR result is not a number',
  wrongFormat: 'ERR wrong reply format',
  formatInResp2: 'ERR FORMAT argument is not supported on RESP2',
  expected: (type: string) => `WRONGTYPE wrong type of path value - expected ${type}`,
} as const;

export function fail(line: string): never {
  throw new CommandError(line);
}
