// Recorded replies of a Redis with modules. A file has one JSON object a line, and is compressed with gzip.

import { readdirSync, readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

/** A line with a `setup` begins a data set, and the lines after it are its answers. */
export type DataSet<Head, Answer> = Head & { readonly answers: (Answer & { readonly line: number })[] };

export function recordingsIn(folder: string): string[] {
  return readdirSync(folder).filter((name) => name.endsWith('.jsonl.gz'));
}

export function dataSetsIn<Head, Answer>(path: string): DataSet<Head, Answer>[] {
  const sets: DataSet<Head, Answer>[] = [];
  const lines = gunzipSync(readFileSync(path)).toString().trim().split('\n');
  for (const [i, line] of lines.entries()) {
    const entry = JSON.parse(line);
    if ('setup' in entry) sets.push({ ...entry, answers: [] });
    else sets.at(-1)!.answers.push({ ...entry, line: i + 1 });
  }
  return sets;
}
