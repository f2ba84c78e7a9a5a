import { expect, it } from 'vitest';
import { effectOf } from './effects.js';

const replayOf = (line: string) => effectOf('xadd', line.split(' '), '$3\r\n7-1\r\n')?.join(' ');

it('replays XADD with the id that it generated', () => {
  expect(replayOf('XADD k NOMKSTREAM MAXLEN ~ 5 LIMIT 9 * 1 2')).toBe(
    'XADD k NOMKSTREAM MAXLEN ~ 5 LIMIT 9 7-1 1 2',
  );
});

it.each(['XADD k IDMP 1 2 * f v', 'XADD k MAXLEN 5 idmpauto producer * f v'])(
  'has no replay for %s, which would refuse an explicit id',
  (line) => expect(replayOf(line)).toBeUndefined(),
);
