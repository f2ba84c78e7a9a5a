// Redis's RDB format, as far as DUMP, RESTORE, MIGRATE, FUNCTION DUMP and `ringkv export` need it.

export { collectionOf, hasFieldExpiry } from './collections.js';
export { crc64 } from './crc64.js';
export { canDump, decodeDump, encodeCollectionDump, encodeDump, otherDump } from './dump-format.js';
export { FOOTER_BYTES, framed } from './frame.js';
export { commandsOfOwnField, decodeOwnField, encodeOwnField, type OwnField } from './own-fields.js';
export { type DumpedCollection, Reader, readValue } from './reader.js';
export { STREAM_TYPES, splitStream, withoutProducers } from './stream.js';
export { packedString, stringAt } from './string.js';
