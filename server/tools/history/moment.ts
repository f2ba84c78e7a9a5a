import '../../types/index.js';
import { openSync, read } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ReadError, readAof, type SavedData, type SavedItem } from '../../services/rdb/index.js';
import { type Generation, LOG_FILE, SNAPSHOT_FILE } from './generation.js';

const CHUNK_BYTES = 64 << 10;
const readAt = promisify(read);

interface OpenFile {
  readonly path: string;
  readonly fd: number;
  readonly bytes: number;
  readonly untilSecond: number | undefined;
}

/**
 * A generation up to one moment. Its files stay open until the process ends, because the recorder may delete
 * them between a restore's check and its load.
 */
export class Moment implements SavedData {
  readonly description: string;
  readonly totalBytes: number;
  readonly hasClusterConfig = false;
  bytesRead = 0;
  file: string;
  private readonly files: readonly OpenFile[];

  constructor(
    { path, checkpoint: { snapshotBytes, logBytes } }: Generation,
    when: string,
    second: number | undefined,
  ) {
    this.description = `${path} ${when}`;
    this.totalBytes = snapshotBytes + logBytes;
    this.file = join(path, SNAPSHOT_FILE);
    this.files = [
      opened(this.file, snapshotBytes, undefined),
      opened(join(path, LOG_FILE), logBytes, second),
    ];
  }

  async *read(options?: Parameters<SavedData['read']>[0]): AsyncGenerator<SavedItem[], void> {
    this.bytesRead = 0;
    for (const file of this.files) {
      this.file = file.path;
      try {
        yield* readAof(this.chunksOf(file), { ...options, untilSecond: file.untilSecond });
      } catch (error) {
        throw error instanceof ReadError ? error.in(file.path) : error;
      }
    }
  }

  private async *chunksOf({ fd, bytes }: OpenFile): AsyncGenerator<Buffer, void> {
    for (let at = 0; at < bytes; ) {
      const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, bytes - at));
      const { bytesRead } = await readAt(fd, chunk, 0, chunk.length, at);
      if (bytesRead === 0)
        throw new ReadError(
          'damaged',
          at,
          `it ends there, but ${bytes} bytes were recorded: try an earlier time with --until`,
        );
      at += bytesRead;
      this.bytesRead += bytesRead;
      yield chunk.subarray(0, bytesRead);
    }
  }
}

function opened(path: string, bytes: number, untilSecond: number | undefined): OpenFile {
  return { path, fd: openSync(path, 'r'), bytes, untilSecond };
}
