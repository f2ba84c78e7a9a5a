import type { TypeSample } from '../sample.test-support.js';

const DIMENSIONS = 400;

function vector(seed: number): string {
  const values = Array.from({ length: DIMENSIONS }, (_, i) => Math.round(99 * Math.sin(seed * i * i + seed)));
  return `VALUES ${DIMENSIONS} ${values.join(' ')}`;
}

/** Long attributes make a megabyte out of few commands. */
function add(number: number, padding: number): string {
  const text = Array.from({ length: padding }, (_, i) => Math.sin(number + i / 7)).join();
  return `VADD K ${vector(number + 1)} m${number} SETATTR {"n":${number},"text":"${text}"}`;
}

export const sample: TypeSample = {
  small: [add(0, 0), `VADD K ${vector(2)} bare`],
  large: Array.from({ length: 40 }, (_, i) => add(i, 1500)),
  change: [`VADD K ${vector(777)} new SETATTR {"n":-1}`],
  reads: [
    'VINFO K',
    'VRANGE K - +',
    'VEMB K m0 RAW',
    'VGETATTR K m0',
    'VSIM K ELE m0 WITHSCORES COUNT 50',
    'VSIM K ELE m0 FILTER .n<3',
  ],
};
