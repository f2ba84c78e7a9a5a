import type { ClientState } from '../../connections/client/index.js';
import type { SettingValues } from '../../settings/config/index.js';

/** The next bytes of a backup that a client pulls. */
export interface BackupPiece {
  /** None if they were slow to come. */
  readonly bytes: Buffer;
  /** So far. */
  readonly keys: number;
  readonly percent: number;
  /** In the last piece only: what its reader should know. */
  readonly notes: readonly string[] | null;
}

/** Backups as commands and INFO see them (`server/transfer/backup`). Promises reject with the reason in plain words. */
export interface BackupCalls {
  /** Into `dbfilename`. */
  readonly isSaving: boolean;
  /** Unix ms; at first, the start of the node. */
  readonly lastSaveMs: number;
  /** Writes `dbfilename`, after the save that is under way. */
  save(): Promise<void>;
  /** Answers SYNC. It rejects only if nothing was sent; after that a failure ends the connection. */
  send(client: ClientState): Promise<void>;
  /** KV.BACKUP. A connection has one at a time. */
  begin(client: ClientState, format: SettingValues['backupFormat'], acceptsMinority?: boolean): void;
  next(client: ClientState): Promise<BackupPiece>;
  /** The client has stored all of it. False: it has not got the last piece, and the backup has failed. */
  end(client: ClientState): boolean;
  /** The connection has ended. */
  forget(client: ClientState): void;
  /** For INFO persistence. */
  figures(): Readonly<Record<string, string | number>>;
}
