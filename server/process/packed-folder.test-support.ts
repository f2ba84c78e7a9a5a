import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync, gunzipSync } from 'node:zlib';

/** Writes the files of a data folder in `testdata` to `dir`. */
export function unpackFolder(folder: string, dir: string): void {
  const [br, gz] = ['br', 'gz'].map((end) => new URL(`testdata/${folder}.json.${end}`, import.meta.url));
  const json = existsSync(br) ? brotliDecompressSync(readFileSync(br)) : gunzipSync(readFileSync(gz));
  const files = JSON.parse(json.toString()) as Record<string, string>;
  for (const [name, bytes] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), bytes, 'latin1');
  }
}
