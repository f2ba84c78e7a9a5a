// The server as one bundle: where it lies, and how its stack traces name the sources.

export { serverModule } from './location.js';
export { withSourceLines } from './source-lines.js';
