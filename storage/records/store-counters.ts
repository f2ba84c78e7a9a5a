/** Statistics of the record store since the process started. */
export class StoreCounters {
  lookups = 0;
  /** Lookups that had to read the disk. `loadsInVain` counts those that found no record there. */
  loads = 0;
  loadsInVain = 0;
  loadBatches = 0;
  commits = 0;
  committedRecords = 0;
  removedRecords = 0;
  corrupt = 0;
  failedCommits = 0;
}
