import { describe, expect, it } from 'vitest';
import { NOTICED_MS, ThreeNodes, textOf } from '../unsharded/three-nodes.js';
import { ClientLink, type Command } from './client-link.js';

const ABORTED = 'OK QUEUED EXECABORT Transaction discarded because a WATCH before it failed.';
const DONE = 'OK QUEUED [OK]';
const WRITE = ['MULTI', 'SET k mine', 'EXEC'];

/** One connection to the second of three nodes. */
class Watcher {
  private readonly link: ClientLink;

  constructor(readonly scene: ThreeNodes) {
    this.link = new ClientLink(scene.second);
    scene.ask(scene.first, 'SET k old');
  }

  ask(...lines: (string | Command)[]): string {
    let text: string | undefined;
    this.link.send(
      lines.map((line) => (typeof line === 'string' ? line.split(' ') : line)),
      (replies) => {
        text = replies.map(textOf).join(' ');
      },
    );
    this.scene.world.runUntil(() => text !== undefined);
    return text!;
  }

  /** Sends `WATCH`es while the node has no majority. */
  fail(...lines: string[]): void {
    const { scene } = this;
    scene.isolate(scene.second);
    scene.world.runFor(NOTICED_MS);
    for (const line of lines) expect(this.ask(line)).toMatch(/^NOQUORUM/);
    scene.world.network.healAll();
    scene.world.runFor(2 * NOTICED_MS);
  }
}

describe.each(['auto', 'consensus', 'yes'] as const)('with sharding %s', (sharding) => {
  const start = (): Watcher => new Watcher(new ThreeNodes(1, { sharding }));

  it('a failed WATCH aborts the next EXEC, and no later one', () => {
    const watcher = start();
    watcher.fail('WATCH k');
    expect(watcher.ask(...WRITE, 'GET k', ...WRITE)).toBe(`${ABORTED} old ${DONE}`);
  });

  it('a second WATCH does not guard what was read before it', () => {
    const watcher = start();
    watcher.fail('WATCH k');
    expect(watcher.ask('GET k')).toBe('old');
    watcher.scene.ask(watcher.scene.first, 'SET k other');
    expect(watcher.ask('WATCH k', ...WRITE, 'GET k')).toBe(`OK ${ABORTED} other`);
  });

  it('a client may repeat its failed WATCHes, or UNWATCH', () => {
    const watcher = start();
    watcher.fail('WATCH k', 'WATCH {k}2', 'WATCH k');
    expect(watcher.ask('WATCH k', 'WATCH {k}2', 'GET k', ...WRITE)).toBe(`OK OK old ${DONE}`);
    watcher.fail('WATCH k', 'WATCH {k}2');
    expect(watcher.ask('WATCH k', ...WRITE)).toBe(`OK ${ABORTED}`);
    watcher.fail('WATCH k');
    expect(watcher.ask('UNWATCH', ...WRITE)).toBe(`OK ${DONE}`);
  });

  it('a failed WATCH of a key that is watched already changes nothing', () => {
    const watcher = start();
    watcher.ask('WATCH k', 'GET k');
    watcher.fail('WATCH k');
    expect(watcher.ask(...WRITE)).toBe(DONE);
  });
});

it('a WATCH that is too large for the node aborts the next EXEC', () => {
  const watcher = new Watcher(new ThreeNodes(1));
  const keys: string[] = Array(1_000_000).fill('k');
  expect(watcher.ask(['WATCH', ...keys])).toMatch(/send less at once/);
  expect(watcher.ask(...WRITE, 'GET k')).toBe(`${ABORTED} old`);
});
