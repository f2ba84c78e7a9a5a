// The vectors of the benchmark, and the true answers to its queries.
import { setImmediate as nextTurn } from 'node:timers/promises';

/** The number of nearest vectors that a search asks for. */
export const HITS = 10;
/** Enough that no search has to repeat one, and to find its candidates cached. */
export const QUERIES = 3000;
const CLUSTER_SIZE = 500;
/** The lengths of a made-up vector's parts. Cosines are then 0.95 within a cluster, and 0.86 across. */
const [OFFSET, CENTRE, NOISE] = [3, 1, 0.7];
/** Finding the true answers lets other work pass after so many vectors. */
const VECTORS_IN_A_TURN = 50;

export interface DataSet {
  readonly title: string;
  readonly count: number;
  readonly dimensions: number;
  /** Recall is that of so many first queries. */
  readonly judged: number;
  vector(i: number): Float32Array;
  query(i: number): Float32Array;
}

/** Returns `around` plus a step of about this length, whose direction depends only on the seed. */
function near(around: Float32Array, length: number, seed: number): Float32Array {
  const scale = (length * Math.sqrt(3 / around.length)) / 2 ** 31;
  const point = new Float32Array(around.length);
  for (let i = 0; i < point.length; i++) {
    // MurmurHash3's finaliser, on a counter.
    let bits = Math.imul(seed, point.length) + i;
    bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
    bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
    point[i] = around[i] + scale * (bits ^ (bits >>> 16));
  }
  return point;
}

/** Like a language model's embeddings, these lie far from the origin and close together. */
export function clusters(count: number, judged: number): DataSet {
  const dimensions = 768;
  const offset = near(new Float32Array(dimensions), OFFSET, -1);
  const centres = Array.from({ length: Math.ceil(count / CLUSTER_SIZE) }, (_, i) =>
    near(offset, CENTRE, -2 - i),
  );
  const vector = (i: number): Float32Array => near(centres[i % centres.length], NOISE, i);
  return { title: 'made-up', count, dimensions, judged, vector, query: (i) => vector(count + i) };
}

export function blobOf({ buffer, byteOffset, byteLength }: Float32Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString('latin1');
}

function dot(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i] * b[i];
  return sum;
}

/** Returns the numbers of the nearest vectors by cosine, for each judged query. */
export async function trueAnswers(data: DataSet): Promise<Set<number>[]> {
  const queries = Array.from({ length: data.judged }, (_, i) => data.query(i));
  const leaders = queries.map(() => Array.from({ length: HITS }, () => ({ id: -1, score: -Infinity })));
  for (let id = 0; id < data.count; id++) {
    const vector = data.vector(id);
    const length = Math.sqrt(dot(vector, vector));
    for (const [i, best] of leaders.entries()) {
      const score = dot(queries[i], vector) / length;
      if (score <= best[0].score) continue;
      best[0] = { id, score };
      best.sort((a, b) => Number(a.score > b.score) - Number(a.score < b.score));
    }
    if (id % VECTORS_IN_A_TURN === 0) await nextTurn();
  }
  return leaders.map((best) => new Set(best.map(({ id }) => id)));
}
