// Joins the compiled modules of the server into `dist/bundle`, where calls between them cost V8 less.
// Libraries stay in `node_modules`, and what a node loads only on demand has its own files.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { SourceMap, type SourceMapping } from 'node:module';
import { isAbsolute, join, relative, resolve, sep } from 'node:path';
import type { OutputChunk } from 'rolldown';
import { BUNDLE_LINE_MAP_SUFFIX, type BundleLineMap } from './source-lines.js';

/** This module keeps the process's one RocksDB thread, which starts before the bundle is loaded. */
const SHARED = '/rocks-thread.js';

/** Builds this checkout's bundle, unless TypeScript has compiled nothing since the last one. */
export async function refreshBundle(): Promise<void> {
  const path = 'dist/bundle/.stamp';
  const stamp = createHash('sha256').update(readFileSync('dist/.tsbuildinfo')).digest('hex');
  if (existsSync(path) && readFileSync(path, 'utf8') === stamp) return;
  await buildBundle('.');
  writeFileSync(path, stamp);
}

/** `root` is a checkout whose `dist` has the compiled modules. */
export async function buildBundle(root: string): Promise<void> {
  const dir = resolve(root, 'dist/bundle');
  const { build } = await import('rolldown');
  const { withYoungClosures } = await import('./young-closures.js');
  const { output } = await build({
    input: resolve(root, 'dist/server/run-server.js'),
    platform: 'node',
    external: (name) => !name.startsWith('.') && !isAbsolute(name),
    preserveEntrySignatures: 'allow-extension',
    plugins: [
      {
        name: 'compiled modules',
        resolveId: (name) =>
          name.endsWith(SHARED) ? { id: `../storage/engine${SHARED}`, external: true } : null,
        load: (path) => compiledModule(path, dir),
      },
    ],
    makeAbsoluteExternalsRelative: false,
    write: false,
    output: { dir, chunkFileNames: '[name].js', sourcemap: true, comments: false },
  });
  const files = new Map<string, string>();
  for (const chunk of output.filter((file) => file.type === 'chunk')) {
    files.set(chunk.fileName, withYoungClosures(chunk.code));
    files.set(`${chunk.fileName}.map`, String(chunk.map));
    files.set(chunk.fileName + BUNDLE_LINE_MAP_SUFFIX, JSON.stringify(sourceLinesOf(chunk)));
  }
  replaceFiles(dir, files);
}

/** A module finds workers and other files from its own place in `dist`. */
function compiledModule(path: string, dir: string): { code: string; map: string | null } | null {
  if (!isAbsolute(path)) return null;
  const ownUrl = `new URL('${relative(dir, path).replaceAll(sep, '/')}', import.meta.url).href`;
  return {
    code: readFileSync(path, 'utf8').replaceAll('import.meta.url', ownUrl),
    map: existsSync(`${path}.map`) ? readFileSync(`${path}.map`, 'utf8') : null,
  };
}

function sourceLinesOf({ code, map }: OutputChunk): BundleLineMap {
  if (map === null) return { sources: [], lines: [] };
  const decoded = new SourceMap(JSON.parse(map.toString()));
  const numbers = new Map(map.sources.map((source, i) => [source, i]));
  const lines = code.split('\n').map((text, line) => {
    const { generatedLine, originalSource, originalLine } = decoded.findEntry(
      line,
      text.search(/\S/),
    ) as SourceMapping;
    return generatedLine === line ? ([numbers.get(originalSource)!, originalLine + 1] as const) : null;
  });
  return { sources: map.sources.map((source) => source!.replace('../../', '')), lines };
}

/** Each file is renamed into place, because a node may be starting. */
function replaceFiles(dir: string, files: ReadonlyMap<string, string>): void {
  mkdirSync(dir, { recursive: true });
  for (const [name, text] of files) {
    writeFileSync(join(dir, `${name}.new`), text);
    renameSync(join(dir, `${name}.new`), join(dir, name));
  }
  for (const name of readdirSync(dir)) if (!files.has(name)) rmSync(join(dir, name));
}
