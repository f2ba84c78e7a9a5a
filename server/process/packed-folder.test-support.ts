import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';

/** Writes the files of a data folder in `testdata` to `dir`. */
export function unpackFolder(folder: string, dir: string): void {
  const packed = readFileSync(new URL(`testdata/${folder}.json.gz`, import.meta.url));
  const files = JSON.parse(gunzipSync(packed).toString()) as Record<string, string>;
  for (const [name, bytes] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), bytes, 'latin1');
  }
}
