import { type CommandSpec, ONE_KEY } from '../../table/spec.js';
import { BARE } from '../bare.test-support.js';

/** `STORED key value` puts a value under a key of a TestBench, and `STORED key` shows it. */
export const stored: CommandSpec = {
  ...BARE,
  name: 'stored',
  arity: -2,
  keys: ONE_KEY,
  group: 'string',
  run(call) {
    const [, key, value] = call.argv;
    if (value !== undefined) call.write(key, value, 0);
    call.reply.bulk(call.read(key)?.payload);
  },
};
