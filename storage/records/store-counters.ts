/** What the record store has done since the start. */
export class StoreCounters {
  lookups = 0;
  /** Of these, those that went to the disk, and of them those that found nothing there. */
  loads = 0;
  loadsInVain = 0;
  loadBatches = 0;
  commits = 0;
  committedRecords = 0;
  removedRecords = 0;
  corrupt = 0;
  failedCommits = 0;
}
