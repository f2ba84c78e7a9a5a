// A module that patches a node from `--import` imports this one, so that the node runs the patched modules.

import { serverModule } from '../../server/bundle/index.js';

serverModule.url = new URL('../../server/run-server.js', import.meta.url).href;
