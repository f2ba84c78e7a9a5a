import { once } from 'node:events';
import { withoutPasswords } from '../../protocol/formats/index.js';
import type { NodeAddress, RetentionGiven } from '../operator/index.js';
import { HistoryFolder } from './history-folder.js';
import { HistoryRecorder } from './recorder.js';
import { secondText } from './second-text.js';
import { SourceNodes } from './source-nodes.js';

const DAY_SECONDS = 86_400;
/** By default, this many snapshots are taken within `--keep`, and at least one a day. */
const SNAPSHOTS_KEPT = 4;
/** A line is shown at most once in each period of this length, because failures are retried quickly. */
const REPEAT_AFTER_MS = 30_000;

/** Runs `ringkv backup --follow` until a signal arrives, and ends the process. */
export async function recordHistory(
  address: NodeAddress,
  dir: string,
  given: RetentionGiven,
): Promise<never> {
  const { keep = DAY_SECONDS, snapshotEvery = Math.min(keep / SNAPSHOTS_KEPT, DAY_SECONDS) } = given;
  const shown = new Set<string>();
  setInterval(() => shown.clear(), REPEAT_AFTER_MS);
  // The output may go to a file on the disk that is full.
  process.stderr.on('error', () => {});
  const say = (line: string): void => {
    if (!shown.has(line))
      process.stderr.write(`${secondText(Math.floor(Date.now() / 1000))} ${withoutPasswords(line)}\n`);
    shown.add(line);
  };
  try {
    if (dir === '-') throw new Error('--follow needs a folder, and cannot write to standard output');
    const folder = await HistoryFolder.open(dir, say);
    const recorder = new HistoryRecorder(
      folder,
      new SourceNodes(address, dir, say),
      { keep, snapshotEvery },
      say,
    );
    await Promise.race([recorder.run(), once(process, 'SIGINT'), once(process, 'SIGTERM')]);
    await recorder.stop();
    say('stopped');
    process.exit(0);
  } catch (error) {
    process.stderr.write(`ringkv: ${withoutPasswords((error as Error).message)}\n`);
    process.exit(1);
  }
}
