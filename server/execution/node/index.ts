// A node's state apart from its keys: database numbers, users, saved rows, answers to peers' queries, and
// redirects of clients.

export { ClusterUsers } from './cluster-users.js';
export { Databases } from './databases.js';
export { LostSlots } from './lost-slots.js';
export { answered, Question } from './questions.js';
export { Redirects } from './redirects.js';
export { followPrefixes } from './ring-prefixes.js';
export { followReplicas } from './ring-replicas.js';
export { DATABASES_ROW, readRows, type SavedRows } from './saved-rows.js';
