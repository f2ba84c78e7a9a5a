import { beforeEach, expect, it } from 'vitest';
import type { Coordinator } from '../../cluster/replication/coordinator.js';
import { Operation } from '../../cluster/replication/operation.js';
import { begun } from '../../cluster/versions/collection-edit.js';
import type { Content } from '../../cluster/versions/increment.js';
import type { Dot } from '../../storage/values/context.js';
import { type KeyRecord, makeRecord } from '../../storage/values/record.js';
import { type CollectionType, LIST, SET } from '../../storage/values/version-type.js';
import { WriterTable, writerId } from '../../storage/values/writers.js';
import { commandTable } from '../commands/all.js';
import { CommandCall } from '../exec/command-call.js';
import { SessionBench } from '../net/session.test-support.js';
import { ConflictPolicies } from '../policies/conflict-policies.js';
import type { ServerContext } from './server-call.js';

const writers = new WriterTable();
const dot = { writer: writers.index(writerId('1'.repeat(32), 0)), hlc: 1000 };
let records: Record<string, KeyRecord>;
let changes: number;
beforeEach(() => {
  records = {};
  changes = 0;
});

function put(key: string, { type, payload, expireAt }: Content): void {
  records[key] = makeRecord([dot.writer, dot.hlc], [{ ...dot, type, payload, expireAt }]);
}

const coordinator = {
  writers,
  change(operation: Operation, index: number, contentOf: (record: KeyRecord | null, dot: Dot) => Content) {
    changes++;
    const { key, found } = operation.places[index];
    put(key, contentOf(found, { ...dot, hlc: ++dot.hlc }));
    operation.wrote = true;
  },
} as unknown as Coordinator;

function run(...argv: string[]): unknown {
  const { server, client } = new SessionBench();
  const world = {
    ...server,
    settings: { values: { cacheSize: 4 << 20 }, isDefault: () => false },
    topology: () => null,
    physicalDatabases: () => [0],
    keyEvents: { isOn: false },
    memory: { uses: { isOn: false } },
    policies: new ConflictPolicies(
      [],
      () => {},
      () => 0,
    ),
    stats: { hits: 0, misses: 0 },
  } as unknown as ServerContext;
  const call = new CommandCall(world, coordinator);
  const row = commandTable().find(argv)!;
  call.init(argv, row, client, { ran() {}, finished() {} }, 1);
  call.takeKeys(row.keysOf(argv, 0));
  const operation = new Operation(call, coordinator);
  for (const place of operation.places) place.found = records[place.key] ?? null;
  call.run(operation);
  return call.reply.take();
}

/** As two sides of a partition make it together. */
function tooLarge(type: CollectionType): void {
  const elements = ['x', 'y'.repeat(2 << 20)].map(
    (text) => (type === LIST ? ['', text] : [text, '']) as [string, string],
  );
  put('from', begun(null, dot, type, elements, 0, writers));
}

it.each([
  [SET, ['SMOVE', 'from', 'to', 'x'], ':1\r\n', ['SISMEMBER', 'from', 'x']],
  [
    LIST,
    ['LMOVE', 'from', 'to', 'LEFT', 'RIGHT'],
    '$1\r\nx\r\n',
    ['LPOS', 'from', 'x', 'COUNT', '0', 'MAXLEN', '1'],
  ],
] as const)('what is too large loses what is moved out of it: type %i', (type, move, answer, look) => {
  tooLarge(type);
  expect(run(...move)).toBe(answer);
  expect(run(...look)).toMatch(/0\r\n$/);
  expect(run('EXISTS', 'to')).toBe(':1\r\n');
});

it('a command with too much for a collection is refused before anything is made of it', () => {
  const many = Array.from({ length: 100_000 }, (_, i) => String(i));
  for (const name of ['SADD', 'RPUSH', 'HSET'])
    expect(run(name, 'k', ...many)).toMatch(/^-ERR a hash, list or set takes half of cache-size/);
  expect(changes).toBe(0);
});
