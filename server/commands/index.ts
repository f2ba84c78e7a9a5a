// All commands, one row each, by family. Others get the whole table, and the little that they share with a
// command.

export { commandTable } from './all.js';
export { categoriesOf } from './categories.js';
export { isVersionText } from './ringkv/dots.js';
