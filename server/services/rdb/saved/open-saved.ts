import { createReadStream, existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type AofItem, readAof } from '../aof/read-aof.js';
import type { ReadOptions } from '../file/batches.js';
import { ReadError } from '../file/read-error.js';
import { type Content, contentOf } from './content.js';
import { chooseIn, filesOf } from './folder.js';

const CHUNK_BYTES = 64 << 10;
const STREAM_NAME = 'the input';

export type SavedItem = AofItem;

/** Data that Redis has saved: an RDB file, an AOF, or the files of a multi-part AOF. */
export interface SavedData {
  /** Tells the user which data is read and, if there were several candidates, why this one was chosen. */
  readonly description: string;
  /** Size of the files on disk. Undefined for a stream, which can be read only once. */
  readonly totalBytes: number | undefined;
  /** How many bytes of the input the latest `read` has consumed, before decompression. */
  readonly bytesRead: number;
  /** True if the data is known to come from a Redis Cluster, as when a `nodes.conf` lies in its folder. */
  readonly hasClusterConfig: boolean;
  /** The file that the offsets of the latest batch belong to. */
  readonly file: string;
  /**
   * Yields all items from the beginning, as `readAof` does. A `ReadError` names its file, and only the last
   * file can have the fault `cut tail`.
   */
  read(options?: ReadOptions): AsyncGenerator<SavedItem[], void>;
}

/**
 * Opens a file, a manifest, a folder (Redis's `dir`, or an `appendonlydir`) or a stream, gzipped or not.
 * Throws a `ReadError` if it is none of these.
 */
export async function openSaved(from: string | AsyncIterable<Buffer>): Promise<SavedData> {
  if (typeof from !== 'string') return openOnce(from, STREAM_NAME);
  const found = await stat(from).catch((error: NodeJS.ErrnoException) => {
    throw new ReadError(
      'foreign',
      undefined,
      error.code === 'ENOENT' ? 'it does not exist' : error.message,
      from,
    );
  });
  // A pipe, such as the shell's <(...), can be read only once.
  if (!found.isFile() && !found.isDirectory()) return openOnce(createReadStream(from), from);
  const { path, why } = found.isDirectory() ? await chooseIn(from) : { path: from, why: undefined };
  const file = createReadStream(path);
  const content = await named(path, contentOf(file)).finally(() => file.destroy());
  const isManifest = content.format === 'manifest' || path.endsWith('.manifest');
  // Redis's AOF is empty until the first write.
  if (content.format === 'empty' && !isManifest && !path.endsWith('.aof')) throw isEmpty(path);
  const paths = isManifest ? await filesOf(path) : [path];
  const sizes = await Promise.all(paths.map(async (one) => (await stat(one)).size));
  const what = isManifest
    ? `the ${paths.length} files of the AOF ${path}`
    : `${kindOf(content, path)} ${path}`;
  return new Files(
    why === undefined ? what : `${what}, since ${why}`,
    paths,
    sizes.reduce((sum, size) => sum + size),
    existsSync(join(dirname(path), isManifest ? '..' : '.', 'nodes.conf')),
  );
}

const isEmpty = (file: string): ReadError => new ReadError('foreign', undefined, 'it is empty', file);

function kindOf({ format, isGzipped }: Content, path: string): string {
  const isRdb = format === 'rdb' && !/\.aof(\.gz)?$/.test(path);
  return `the ${isGzipped ? 'gzipped ' : ''}${isRdb ? 'RDB file' : 'AOF'}`;
}

function named<T>(file: string, work: Promise<T>): Promise<T> {
  return work.catch((error) => {
    throw error instanceof ReadError ? error.in(file) : error;
  });
}

async function* counted(source: AsyncIterable<Buffer>, data: { bytesRead: number }): AsyncGenerator<Buffer> {
  for await (const chunk of source) {
    data.bytesRead += chunk.length;
    yield chunk;
  }
}

async function openOnce(source: AsyncIterable<Buffer>, file: string): Promise<SavedData> {
  const data = { file, totalBytes: undefined, bytesRead: 0, hasClusterConfig: false };
  const content = await named(file, contentOf(counted(source, data)));
  if (content.format === 'empty') throw isEmpty(file);
  if (content.format === 'manifest')
    throw new ReadError(
      'foreign',
      undefined,
      'it is only the manifest of an AOF: give the path of its folder instead',
      file,
    );
  async function* read(options?: ReadOptions): AsyncGenerator<SavedItem[], void> {
    try {
      yield* readAof(content.chunks, options);
    } catch (error) {
      throw error instanceof ReadError ? error.in(file) : error;
    }
  }
  return Object.assign(data, { description: `${kindOf(content, file)} from ${file}`, read });
}

class Files implements SavedData {
  bytesRead = 0;
  file: string;

  constructor(
    readonly description: string,
    private readonly paths: readonly string[],
    readonly totalBytes: number,
    readonly hasClusterConfig: boolean,
  ) {
    [this.file] = paths;
  }

  async *read(options?: ReadOptions): AsyncGenerator<SavedItem[], void> {
    this.bytesRead = 0;
    for (const [i, path] of this.paths.entries()) {
      this.file = path;
      const stream = createReadStream(path, { highWaterMark: CHUNK_BYTES });
      try {
        yield* readAof((await contentOf(counted(stream, this))).chunks, options);
      } catch (error) {
        if (!(error instanceof ReadError)) throw error;
        if (error.fault !== 'cut tail' || i === this.paths.length - 1) throw error.in(path);
        throw new ReadError('cut', error.offset, `${error.reason}, and later files build on it`, path);
      } finally {
        stream.destroy();
      }
    }
  }
}
