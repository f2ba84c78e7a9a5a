import type { ServerCommandSpec } from '../../services/call/index.js';
import { NO_KEYS } from '../../services/table/index.js';
import { container, helpRow } from '../container.js';

/** MODULE LIST is always empty. Tools call it to find out which commands they can offer. */
const list: ServerCommandSpec = {
  name: 'module|list',
  arity: 2,
  flags: ['admin', 'noscript'],
  keys: NO_KEYS,
  since: '4.0.0',
  group: 'server',
  summary: 'Tells that no module is loaded',
  complexity: 'O(1)',
  syntax: 'MODULE LIST',
  run: ({ reply }) => reply.array(0),
};

const help = helpRow('module', '5.0.0', ['LIST', '    Name the modules. RingKV has none.']);

export const moduleCommand = container('module', 'Tells about modules', '4.0.0', [list, help]);
