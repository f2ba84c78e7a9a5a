// What a node knows beside its keys: the numbers of its databases, its users, its saved rows, its answers to
// peers' questions, and which clients it sends elsewhere.

export { ClusterUsers } from './cluster-users.js';
export { Databases } from './databases.js';
export { answered, Question } from './questions.js';
export { Redirects } from './redirects.js';
export { followReplicas } from './ring-replicas.js';
export { DATABASES_ROW, readRows, type SavedRows } from './saved-rows.js';
