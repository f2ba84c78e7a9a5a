// The client's side of the Redis protocol, for the command line, the HTTP port and MIGRATE.

export { commandBytes, pipelineBytes } from './command-bytes.js';
export { type Answer, decoded, type RawAnswer, type Reply, RespLink, Unreachable } from './resp-link.js';
