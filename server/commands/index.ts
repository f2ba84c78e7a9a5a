// All commands, one row each, by family. Others get the whole table, and the little that they share with a
// command.

export { denialOf, logDenial, refuseByRights } from './acl/checks.js';
export { commandTable } from './all.js';
export { parseExpireOptions } from './hashes/expire-fields.js';
export { openTwins } from './open-twins.js';
export { isVersionText } from './ringkv/dots.js';
export { parseTrimOptions } from './streams/trim.js';
export { wrongRenames } from './wrong-renames.js';
