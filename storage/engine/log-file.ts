import {
  closeSync,
  constants,
  fdatasync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  rmSync,
  write,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import type { Done } from './engine.js';
import { syncFolderNow } from './sync-folder.js';

const ZEROS = Buffer.alloc(256 * 1024);

/** A file that grows at its end. */
export interface LogFile {
  /** Where the next append begins. Of a file that was just opened, this includes the zeros of `reserve`. */
  readonly size: number;
  /** Writes zeros ahead, unless so many are left. A sync of appends over them need not commit a new size of the file. */
  reserve(bytes: number): void;
  /** Throws when not all of it could be written; some of it may have been. */
  append(bytes: Buffer): void;
  /** The same, without holding the event loop up. */
  appendLater(bytes: Buffer, done: Done): void;
  /** What was appended before survives a loss of power. */
  sync(done: Done): void;
  /** Drops what is behind `size`. */
  cut(size: number): void;
  read(at: number, length: number): Buffer;
  close(): void;
  /** Closes it, and it is gone. */
  remove(): void;
}

/** A file of the operating system. */
export class DiskFile implements LogFile {
  private readonly fd: number;
  size: number;
  private zerosEnd = 0;

  constructor(private readonly path: string) {
    this.fd = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
    this.size = fstatSync(this.fd).size;
  }

  reserve(bytes: number): void {
    if (this.size + bytes <= this.zerosEnd) return;
    const from = Math.max(this.size, this.zerosEnd);
    try {
      this.zerosEnd = from + writeSync(this.fd, ZEROS, 0, ZEROS.length, from);
    } catch {
      // The append reports a full disk.
    }
  }

  append(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; ) {
      const written = writeSync(this.fd, bytes, at, bytes.length - at, this.size);
      at += written;
      this.size += written;
    }
  }

  appendLater(bytes: Buffer, done: Done): void {
    write(this.fd, bytes, 0, bytes.length, this.size, (error, written) => {
      if (error !== null) return done(error);
      this.size += written;
      if (written === bytes.length) done(null);
      else this.appendLater(bytes.subarray(written), done);
    });
  }

  sync(done: Done): void {
    fdatasync(this.fd, done);
  }

  cut(size: number): void {
    ftruncateSync(this.fd, size);
    this.size = size;
    this.zerosEnd = 0;
  }

  read(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(Math.min(length, this.size - at));
    let got = 0;
    while (got < bytes.length) {
      const read = readSync(this.fd, bytes, got, bytes.length - got, at + got);
      if (read === 0) break;
      got += read;
    }
    return bytes.subarray(0, got);
  }

  close(): void {
    closeSync(this.fd);
  }

  remove(): void {
    this.close();
    rmSync(this.path, { force: true });
    syncFolderNow(dirname(this.path));
  }
}
