import type { Socket } from 'node:net';
import { Writable } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Outbox } from './outbox.js';

const MB = 2 ** 20;
const LONG = [...'abcdefghijkl'].map((letter) => letter.repeat(MB));

/** Before a socket that takes everything at once; `got`: the first letter of each chunk. */
function outbox(): { box: Outbox; got: () => string } {
  let got = '';
  const socket = new Writable({
    decodeStrings: false,
    write(chunk: string, _, done) {
      got += chunk[0];
      done();
    },
  });
  return { box: new Outbox(socket as Socket), got: () => got };
}

it('a long reply leaves in several turns, and counts as unread meanwhile', async () => {
  const { box, got } = outbox();
  expect(box.write(LONG)).toBe(12 * MB);
  expect([got(), box.bytes]).toEqual(['abcd', 8 * MB]);
  const seen = new Set([got()]);
  for (let i = 0; i < 8; i++) seen.add(await turn().then(got));
  expect([...seen]).toEqual(['abcd', 'abcdefgh', 'abcdefghijkl']);
});

it('what is written later stays behind it, and all leaves before the end', () => {
  const { box, got } = outbox();
  box.write(LONG);
  box.write(['+OK\r\n']);
  box.flush();
  expect([got(), box.bytes]).toEqual(['abcdefghijkl+', 0]);
});
