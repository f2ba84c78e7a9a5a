import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { Settings } from './settings.js';

beforeEach(() => {
  const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'ringkv-test-'))];
  process.chdir(folder);
  return () => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  };
});

function load(config: string, files: Record<string, string> = {}, flags = {}): Settings {
  for (const [path, text] of Object.entries({ ...files, config })) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  return Settings.load({ flags: { config: 'config', ...flags }, env: {} });
}

it('starts relative paths in dir, wherever that is given, and shows and saves them as given', () => {
  const settings = load('tls-cert-file a\nunixsocket s\ndir d\ntls-key-file /b\nload-from old');
  expect(settings.values).toMatchObject({
    tlsCertFile: 'd/a',
    unixsocket: 'd/s',
    tlsKeyFile: '/b',
    loadFrom: 'd/old',
    tlsCaCertFile: '',
  });
  expect([settings.set([['tls-cert-file', 'c']]), settings.rewrite()]).toEqual([null, null]);
  expect([settings.values.tlsCertFile, settings.print('tls-cert-file')]).toEqual(['d/c', 'c']);
  expect(readFileSync('config', 'utf8')).toContain('tls-cert-file c\n');
  expect(load('dir d\ntls-cert-file a', {}, { dir: 'e' }).values.tlsCertFile).toBe('e/a');
  expect(load('tls-cert-file a').values.tlsCertFile).toBe('a');
});

it('starts an include in the dir that is given before it', () => {
  const files = { 'd/a': 'timeout 1', 'd/more/b': 'rack b', 'e/a': 'timeout 2' };
  expect(load('dir d\ninclude a\ninclude more/*\ndir e', files).values).toMatchObject({
    timeout: 1,
    rack: 'b',
  });
  expect(load('dir d', files, { dir: 'e', include: 'a' }).values.timeout).toBe(2);
  expect(() => load('include a\ndir d')).toThrow('a cannot be read');
});

it('keeps a file of the working directory, and warns if dir has one too', () => {
  const config = 'dir d\ninclude a\ntls-cert-file b';
  const values = { timeout: 1, tlsCertFile: 'b' };
  expect(load(config, { a: 'timeout 1', b: '' })).toMatchObject({ values, notes: [] });
  expect(load(config, { 'd/a': 'timeout 2', 'd/b': '' })).toMatchObject({
    values,
    notes: ['d/b', 'd/a'].map((path) => expect.stringContaining(`Redis would take ${path}`)),
  });
});

it('keeps a socket in the working directory if it cannot be made in dir', () => {
  expect(load('dir d\nunixsocket s').notes).toEqual([expect.stringContaining('as d/s')]);
  expect(load('dir d\nunixsocket d/s').values.unixsocket).toBe('d/s');
  expect(load('dir d\nunixsocket run/s', { 'run/a': '' }).values.unixsocket).toBe('run/s');
  expect(load('dir d\nunixsocket run/s', { 'd/run/a': '' }).values.unixsocket).toBe('d/run/s');
  expect(load(`dir ${'d'.repeat(102)}\nunixsocket s`)).toMatchObject({
    values: { unixsocket: 's' },
    notes: [expect.stringContaining('longer than 103 bytes')],
  });
});
