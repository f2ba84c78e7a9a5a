// `NODE_OPTIONS=--import=./dist/compat-tests/harness/tiny-pages.js` makes nearly every collection of a server paged.
import { useTinyPages } from '../../storage/records/index.js';

useTinyPages();
