import { describe, expect, it } from 'vitest';
import { parseAddress } from './address.js';
import { settle, wants } from './pairing.js';

const LIFE = 'the same process';
const OTHER = 'a later process';

describe('of two connections, the node with the smaller id keeps', () => {
  const byUs = { dialler: true, boot: LIFE, wish: 4 };
  const byThem = { dialler: false, boot: LIFE, wish: 4 };

  it('the first', () => expect(settle(undefined, byUs)).toBe('take'));
  it('the first rather than its own second dial', () =>
    expect(settle(byThem, { ...byUs, wish: 9 })).toBe('duplicate'));
  it('the first rather than one that the peer dialled before it was connected', () => {
    expect(settle(byUs, { ...byThem, wish: 3 })).toBe('duplicate');
  });
  it('one that the peer dialled after it was connected, since it has lost the first', () => {
    expect(settle(byUs, { ...byThem, wish: 5 })).toBe('take');
    expect(settle(byThem, { ...byThem, wish: 5 })).toBe('take');
  });
  it('any from a restarted node', () => {
    expect(settle(byUs, { ...byUs, boot: OTHER, wish: 0 })).toBe('take');
    expect(settle(byUs, { ...byThem, boot: OTHER, wish: 0 })).toBe('take');
  });
});

describe('the node with the larger id asks for', () => {
  const current = { boot: LIFE };
  it('the first connection', () => expect(wants(undefined, { dialler: true, boot: LIFE })).toBe(true));
  it('no second connection that it dialled itself', () =>
    expect(wants(current, { dialler: true, boot: LIFE })).toBe(false));
  it('a connection that the other node dialled', () =>
    expect(wants(current, { dialler: false, boot: LIFE })).toBe(true));
  it('any to a restarted node', () => expect(wants(current, { dialler: true, boot: OTHER })).toBe(true));
});

describe('addresses', () => {
  it.each([
    ['10.0.0.1:7', '10.0.0.1', 7],
    ['node-1.example:65535', 'node-1.example', 65_535],
    ['[::1]:80', '::1', 80],
    ['[fe80::1%eth0]:80', 'fe80::1%eth0', 80],
  ])('%s', (text, host, port) => expect(parseAddress(text)).toEqual({ host, port }));

  it.each(['', 'host', 'host:', ':1', 'host:0', 'host:65536', '::1:80', 'a b:1', 'host:1x', '[::1]'])(
    'not %s',
    (text) => expect(parseAddress(text)).toBeUndefined(),
  );
});
