// Detects requests in an unsharded cluster that a sharded one would refuse or split, and suggests
// `slot-prefixes` that would keep them whole. Warns of Dynamo mode that no setting asks for.

export { CrossSlotWatch } from './cross-slot-watch.js';
export { dynamoWarning, warnOfDynamoMode } from './dynamo-warning.js';
export { prefixesFor } from './key-patterns.js';
