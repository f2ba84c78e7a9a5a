// The commands by which `VectorClients` use a vector set, or hashes with indexes.
import { Buffer } from 'node:buffer';
import type { Command, Reply } from '../commands/client-link.js';
import type { Searcher, Store } from './vector-clients.js';

export const SET_KEY = 'vectors';

const blobOf = (vector: readonly number[]): string =>
  Buffer.from(Float32Array.from(vector).buffer).toString('latin1');

function pairsOf(flat: readonly Reply[]): [string, Reply][] {
  return flat.flatMap((name, i) => (i % 2 === 0 ? [[String(name), flat[i + 1]] as [string, Reply]] : []));
}

export const VECTOR_SET: Store = {
  put: (name, vector, group) => [
    'VADD',
    SET_KEY,
    'FP32',
    blobOf(vector),
    name,
    'SETATTR',
    `{"group":${group}}`,
  ],
  remove: (name) => ['VREM', SET_KEY, name],
};

function vsim(...options: string[]): Searcher {
  return {
    title: ['VSIM', ...options].join(' '),
    isExact: options.includes('TRUTH'),
    command: (vector, count, group) => [
      ...['VSIM', SET_KEY, 'FP32', blobOf(vector), 'WITHSCORES', 'COUNT', String(count), ...options],
      ...(group === undefined ? [] : ['FILTER', `.group == ${group}`]),
    ],
    hitsIn: (reply) => pairsOf(reply).map(([name, score]) => [name, 2 * (1 - Number(score))]),
  };
}

export const SET_SEARCHERS: readonly Searcher[] = [vsim(), vsim('TRUTH')];

export const HASHES: Store = {
  put: (name, vector, group) => ['HSET', name, 'v', blobOf(vector), 'group', String(group)],
  remove: (name) => ['DEL', name],
};

export function createIndex(name: string, algorithm: 'FLAT' | 'HNSW', dimensions: number): Command {
  const field = `v VECTOR ${algorithm} 6 TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC COSINE`;
  return `FT.CREATE ${name} PREFIX 1 v: SCHEMA group TAG ${field}`.split(' ');
}

export function knn(index: string, isExact: boolean): Searcher {
  return {
    title: `the index ${index}`,
    isExact,
    command: (vector, count, group) => [
      ...[
        'FT.SEARCH',
        index,
        `${group === undefined ? '*' : `@group:{${group}}`}=>[KNN ${count} @v $v AS far]`,
      ],
      ...['RETURN', '1', 'far', 'PARAMS', '2', 'v', blobOf(vector), 'DIALECT', '2'],
    ],
    hitsIn: ([, ...rows]) => pairsOf(rows).map(([name, fields]) => [name, Number((fields as Reply[])[1])]),
  };
}
