import type { Socket } from 'node:net';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { Stats } from '../../monitoring/observe/stats.js';
import { Connection } from './connection.js';
import { SessionBench } from './session.test-support.js';
import { SlowReaders } from './slow-readers.js';
import { Uploads } from './uploads.js';

let bench: SessionBench;
let ended: boolean;
let reads: boolean;
let connection: Connection;
let unread: number;
beforeEach(() => {
  bench = new SessionBench();
  ended = false;
  reads = true;
  unread = 0;
  const socket = {
    pause: () => {
      reads = false;
    },
    resume: () => {
      reads = true;
    },
    get writableLength() {
      return unread;
    },
    write: () => true,
    end: () => {
      ended = true;
    },
    setTimeout: () => {},
  } as unknown as Socket;
  const { client, decoder, session } = bench;
  const stats = { netIn: 0, netOut: 0 } as Stats;
  connection = new Connection(socket, client, decoder, session, stats, {
    output: () => NO_LIMITS,
    elapsedMs: () => 0,
    uploads: new Uploads({ sharedBytes: () => 1 << 20, stalledBytes: () => 1 << 20, isTaken: () => false }),
    readers: new SlowReaders(() => 1 << 20),
    defer: setImmediate,
  });
});

const NO_LIMIT = { hard: 0, soft: 0, seconds: 0 };
const NO_LIMITS = { normal: NO_LIMIT, slave: NO_LIMIT, pubsub: NO_LIMIT };

/** The end of a turn, if anybody has asked for it. */
function turn(): void {
  if (bench.woken === 0) return;
  bench.woken = 0;
  connection.endOfTurn();
}

describe('a client that closes its sending side', () => {
  it('has all of its pipeline run, also where nothing is under way and nothing to be replied in the middle of it', () => {
    bench.client.replyMode = 'off';
    bench.maxPipeline = 2;
    connection.take(Buffer.from('SET k a\r\nSET k b\r\nSET k c\r\nSET k d\r\nSET k e\r\n'));
    for (const expected of ['ab', 'abcd', 'abcde']) {
      expect([bench.values.join(''), ended]).toEqual([expected, false]);
      for (const call of bench.started.splice(0)) call.finish(null);
      connection.inputEnded();
      turn();
    }
    expect(ended).toBe(true);
  });

  it('has the rest of its pipeline run when it has read the replies before', () => {
    bench.maxPipeline = 1;
    connection.take(Buffer.from('SET k a\r\nSET k b\r\n'));
    unread = 2 << 20;
    bench.started[0].reply.ok();
    bench.started[0].finish(null);
    connection.inputEnded();
    turn();
    expect([bench.values.join(''), ended]).toEqual(['a', false]);
    unread = 0;
    connection.drained();
    turn();
    expect([bench.values.join(''), ended]).toEqual(['ab', false]);
  });

  it('has given up what CLIENT PAUSE holds up, and waits for what is under way', () => {
    connection.take(Buffer.from('SET k a\r\n'));
    bench.paused = true;
    connection.take(Buffer.from('SET k b\r\n'));
    connection.inputEnded();
    turn();
    expect(ended).toBe(false);
    bench.started[0].finish(null);
    turn();
    expect(ended).toBe(true);
    bench.paused = false;
    bench.session.pump();
    expect(bench.values).toEqual(['a']);
  });
});

it('a connection that is to finish answers all that it has taken, and takes no more', () => {
  bench.maxPipeline = 2;
  connection.take(Buffer.from('SET k a\r\nSET k b\r\nSET k c\r\nSET k d\r\n'));
  connection.finish();
  connection.take(Buffer.from('SET k e\r\n'));
  for (const expected of ['ab', 'abcd']) {
    expect([bench.values.join(''), ended]).toEqual([expected, false]);
    for (const call of bench.started.splice(0)) call.finish(null);
    turn();
  }
  expect([bench.values.join(''), ended]).toEqual(['abcd', true]);
});

it('a client that sends without end is read on in the next turn, when others have had theirs', () => {
  const chunk = Buffer.from('SET k a\r\n'.padStart(64 * 1024, '\r\n'));
  for (let i = 0; i < 3; i++) connection.take(chunk);
  expect(reads).toBe(true);
  connection.take(chunk);
  expect([bench.values.join(''), reads]).toEqual(['aaaa', false]);
  turn();
  expect(reads).toBe(true);
});

it('whoever watches a connection can end it with a reply that nothing is behind', () => {
  const heard = vi.fn();
  connection.watcher = { heard, answered: () => connection.atRest && connection.end() };
  turn();
  expect(ended).toBe(false);
  connection.take(Buffer.from('SET k a\r\nSET k b\r\nSET k'));
  const answer = (): void => {
    for (const call of bench.started.splice(0)) {
      call.reply.ok();
      call.finish(null);
    }
    turn();
  };
  answer();
  expect(ended).toBe(false);
  connection.take(Buffer.from(' c\r\n'));
  answer();
  expect([bench.values.join(''), ended]).toEqual(['abc', true]);
  expect(heard).toHaveBeenCalledTimes(2);
});

describe('a command that waits for a node which stood still', () => {
  /** The node runs for so long that all is read which came before. */
  const goOn = (): void => {
    for (let i = 0; i < 10; i++) {
      bench.now += 50;
      bench.unread.tick(bench.now);
    }
  };

  it('has waited since it was sent, also if it begins in a later turn', () => {
    goOn();
    bench.maxPipeline = 1;
    bench.now += 3000;
    connection.take(Buffer.from('SET a 1\r\nSET a 2\r\nSET a 3'));
    goOn();
    connection.take(Buffer.from('\r\nSET a 4\r\n'));
    for (let i = 0; i < 3; i++) {
      bench.started[i].finish(null);
      turn();
      bench.session.pump();
    }
    expect(bench.values).toEqual(['1', '2', '3', '4']);
    expect(bench.waited).toEqual([3000, 3000, 3000, 0]);
  });

  it('is not charged the time for which the node holds it back', () => {
    goOn();
    for (const why of ['paused', 'diskLags'] as const) {
      bench[why] = true;
      connection.take(Buffer.from('SET a 1\r\n'));
      bench.now += 2500;
      goOn();
      bench[why] = false;
      bench.session.pump();
      bench.started.at(-1)!.finish(null);
    }
    expect(bench.waited).toEqual([0, 0]);
  });
});
