import { openSync, read } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ReadError, readAof, type SavedData, type SavedItem } from '../../services/rdb/index.js';
import {
  type Generation,
  generationsIn,
  holdsHistory,
  LOG_FILE,
  restorableSpans,
  SNAPSHOT_FILE,
  type Span,
} from './generation.js';
import { secondText } from './second-text.js';
import { secondOf } from './typed-time.js';

const CHUNK_BYTES = 64 << 10;
const readAt = promisify(read);

/** Opens the data of a continuous backup as of the time that the user typed, or else its newest data. */
export function openHistory(dir: string, until: string | undefined): SavedData {
  if (!holdsHistory(dir))
    throw new Error(
      `--until needs a folder that \`ringkv backup --follow\` has written, but ${dir} is none, or cannot be read`,
    );
  const generations = generationsIn(dir, (line) => process.stderr.write(`${line}\n`));
  if (until === undefined) return newestOf(dir, generations);
  const second = secondOf(until, new Date(performance.timeOrigin));
  const found = generations.findLast((one) =>
    restorableSpans(one).some(({ from, to }) => from <= second && second <= to),
  );
  if (found !== undefined)
    return new Moment(found, `up to and including the second ${withLocalTime(second)}`, second);
  const spans = generations.flatMap(restorableSpans);
  throw new Error(`${withLocalTime(second)} cannot be restored: ${nearestTo(second, spans)}`);
}

function newestOf(dir: string, generations: readonly Generation[]): SavedData {
  const stamped = generations.filter(({ checkpoint }) => checkpoint.lastStamp > 0);
  // A new generation lags behind the one before it until it has caught up with their stream.
  const [newest] = stamped
    .filter(({ checkpoint }) => checkpoint.id === stamped.at(-1)!.checkpoint.id)
    .sort((a, b) => b.checkpoint.offset - a.checkpoint.offset);
  if (newest === undefined) throw new Error(`${dir} holds no recorded second yet`);
  return new Moment(
    newest,
    `up to its end, within the second ${withLocalTime(newest.checkpoint.lastStamp)}`,
    undefined,
  );
}

function nearestTo(second: number, spans: readonly Span[]): string {
  if (spans.length === 0) return 'the backup holds no whole second yet';
  const before = Math.max(...spans.map(({ to }) => to).filter((to) => to < second));
  const after = Math.min(...spans.map(({ from }) => from).filter((from) => from > second));
  if (!Number.isFinite(before)) return `the backup's oldest second is ${withLocalTime(after)}`;
  if (!Number.isFinite(after)) return `the backup's newest whole second is ${withLocalTime(before)}`;
  return `it falls into a gap of the backup. The nearest seconds are ${withLocalTime(before)} and ${withLocalTime(after)}`;
}

function withLocalTime(second: number): string {
  const date = new Date(1000 * second);
  return (
    secondText(second) +
    (date.getTimezoneOffset() === 0 ? '' : ` (${date.toTimeString().slice(0, 8)} local time)`)
  );
}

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
class Moment implements SavedData {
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
