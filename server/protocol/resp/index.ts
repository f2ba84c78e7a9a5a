// The Redis protocol: decoding requests, encoding replies, and the error lines that many commands share.

export { CommandError, fail, isRefusal, Refusal, reasonOf, unlessRefused } from './command-error.js';
export { type Decoded, ProtocolError, RequestDecoder, SkippedCommand } from './decoder.js';
export { beforeNul, Errors, wrongType } from './errors.js';
export { splitArguments } from './inline.js';
export { freeArgumentUpTo, sliceOfArgument } from './pieced-argument.js';
export {
  flat,
  isError,
  joined,
  type ReplyBytes,
  type ReplyFields,
  type ReplyMeter,
  type ReplyValue,
  ReplyWriter,
  type RespVersion,
} from './reply.js';
export { fromWire, toWire } from './wire-text.js';
