import { expect, it } from 'vitest';
import { cellOf } from './outcomes.js';

const round = (pauseMs: number, lost = 0, failed = 0) => ({ pauseMs, lost, failed });

it.each([
  ['0.4', [round(900), round(300), round(400)]],
  ['0.4, 2 lost, 1 failed', [round(900, 2), round(300, 0, 1), round(400)]],
  ['0.4 or stuck', [round(Infinity), round(300), round(400)]],
  ['stuck', [round(Infinity), round(300), round(Infinity)]],
])('a cell has the median pause, and hides no bad round: %s', (cell, rounds) => {
  expect(cellOf(rounds)).toBe(cell);
});
