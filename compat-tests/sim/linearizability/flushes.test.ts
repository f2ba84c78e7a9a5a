import { describe, expect, it } from 'vitest';
import { Flushes } from './flushes.js';
import { History } from './history.js';
import { linearize } from './linearize.js';
import type { Step } from './step.js';

/** The keys `a` and `b` of database 1, and `c` of database 2, which all hold `old`. */
class Story {
  private readonly flushes = new Flushes();
  private readonly history = new History(['a', 'b', 'c'], this.flushes.turns);

  constructor(private readonly isStep: boolean) {
    this.does({ do: 'set', value: 'old' }, 'abc', 'OK');
  }

  /** Without a reply, the outcome is unknown. */
  does(step: Step, keys: string, reply?: string): this {
    const open = this.history.ask('client', step, [...keys]);
    if (reply !== undefined) open.answered({ reply });
    return this;
  }

  reads(keys: string, ...saw: (string | null)[]): this {
    this.history.ask('client', { do: 'get' }, [...keys]).answered({ reply: '', saw });
    return this;
  }

  /** Flushes database 1. */
  flush(isDone = true, meanwhile: (story: this) => unknown = () => {}): this {
    const open = this.flushes.ask('flusher', [1]);
    meanwhile(this);
    open.ended({ isDone, isStep: this.isStep });
    return this;
  }

  get isRight(): boolean {
    const events = this.flushes.mergedWith(this.history, [1, 1, 2]);
    return linearize({ keys: this.history.keys, events }).kind === 'linearizable';
  }
}

const APPEND: Step = { do: 'append', text: 'new' };

describe.each([
  { kind: 'a step', isStep: true },
  { kind: 'a cut', isStep: false },
])('a flush by $kind', ({ isStep }) => {
  const story = (): Story => new Story(isStep);

  it('deletes the keys of its database, and no others', () => {
    expect(story().flush().reads('abc', null, null, 'old').isRight).toBe(true);
    expect(story().flush().reads('b', 'old').isRight).toBe(false);
    expect(story().flush().reads('c', null).isRight).toBe(false);
  });

  it('keeps later writes', () => {
    expect(story().flush().does(APPEND, 'a', '3').reads('a', null).isRight).toBe(false);
  });

  it('lets no write in doubt bring a value back', () => {
    expect(story().flush().does(APPEND, 'a').reads('a', 'new').isRight).toBe(true);
    expect(story().flush().does(APPEND, 'a').reads('a', 'oldnew').isRight).toBe(false);
    expect(story().flush().does({ do: 'rename' }, 'ab').reads('b', 'old').isRight).toBe(false);
  });

  it('lets no concurrent write carry a value past it', () => {
    const appended = (): Story => story().flush(true, (one) => one.does(APPEND, 'a', '6'));
    expect(appended().reads('a', null).isRight).toBe(true);
    expect(appended().reads('a', 'oldnew').isRight).toBe(false);
  });

  it('may be seen in part while it runs only if it is a cut', () => {
    expect(story().flush(true, (one) => one.reads('a', null).reads('b', 'old')).isRight).toBe(!isStep);
  });

  it('in doubt takes effect at any later time, or never', () => {
    expect(story().flush(false).reads('a', 'old').isRight).toBe(true);
    const late = (): Story => story().flush(false).flush().does(APPEND, 'a', '3').reads('a', null);
    expect(late().isRight).toBe(true);
    expect(late().does(APPEND, 'a', '3').reads('a', null).isRight).toBe(false);
  });

  it('in doubt may be seen and unseen, until the next flush, only if it is a cut', () => {
    const wavering = (): Story => story().flush(false).reads('a', null).reads('a', 'old');
    expect(wavering().isRight).toBe(!isStep);
    expect(wavering().flush().reads('a', 'old').isRight).toBe(false);
  });
});

it('a flush within a step deletes the writes before it, and keeps those after it', () => {
  const parts = [
    { step: APPEND, at: [0] },
    { step: { do: 'flush' }, at: [0, 1] },
    { step: APPEND, at: [1] },
  ] as const;
  const after = (): Story => new Story(true).does({ do: 'all', parts }, 'abc', '["6","OK","3"]');
  expect(after().reads('abc', null, 'new', 'old').isRight).toBe(true);
  expect(after().reads('a', 'oldnew').isRight).toBe(false);
  expect(after().reads('b', null).isRight).toBe(false);
});
