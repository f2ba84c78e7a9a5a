import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const numbersIn = (text: string): string[] => text.match(/\d+(?:[.,]\d+)*/g) ?? [];

it("the README's figures of failover and speed are on the results page", () => {
  const [figures] = /keep their Sentinel config.*## Documentation/s.exec(readFileSync('README.md', 'utf8'))!;
  const measured = new Set(numbersIn(readFileSync('bench/RESULTS.md', 'utf8')));
  expect(numbersIn(figures).filter((number) => !measured.has(number))).toEqual([]);
});
