// The data types that Redis has in modules. Loading this file makes them known to the services and the store.

export { DATA_TYPES } from './all.js';
