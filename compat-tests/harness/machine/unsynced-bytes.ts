import { execFileSync, spawnSync } from 'node:child_process';
import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';

/**
 * A library that notes, after each sync of a log, where the file's content ends. Preallocated zeros are no
 * content. The note is a file in NOTES that is named after the log's path.
 */
const SYNC_NOTES = `
#define _GNU_SOURCE
#include <fcntl.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static long content_end(int file) {
  char page[4096];
  for (long end = lseek(file, 0, SEEK_END); end > 0; end -= sizeof page) {
    long from = end > sizeof page ? end - sizeof page : 0;
    for (long got = pread(file, page, end - from, from); got > 0; got--)
      if (page[got - 1] != 0) return from + got;
  }
  return 0;
}

static int noted(int fd, int result) {
  char link[64], path[1024] = "", note[2048];
  sprintf(link, "/proc/self/fd/%d", fd);
  if (result != 0 || readlink(link, path, sizeof path - 1) < 0) return result;
  if (!strstr(path, ".log") && !strstr(path, "/commits-")) return result;
  for (char *slash = path; (slash = strchr(slash, '/')); ) *slash = '_';
  sprintf(note, "%s/%s", NOTES, path);
  int file = open(link, O_RDONLY), notes = open(note, O_WRONLY | O_CREAT, 0600);
  double end = content_end(file);
  if (file < 0 || write(notes, &end, sizeof end) != sizeof end) abort();
  close(file);
  close(notes);
  return result;
}

static int noting_fsync(int fd) { return noted(fd, syscall(SYS_fsync, fd)); }
static int noting_fdatasync(int fd) { return noted(fd, syscall(SYS_fdatasync, fd)); }

int fsync(int fd) { return noting_fsync(fd); }
int fdatasync(int fd) { return noting_fdatasync(fd); }

// RocksDB is loaded with RTLD_DEEPBIND and passes a preloaded library by. See rtld-audit(7).
unsigned la_version(unsigned version) { return version; }

unsigned la_objopen(struct link_map *object, Lmid_t list, uintptr_t *cookie) {
  if (strstr(object->l_name, ".node")) return LA_FLG_BINDFROM;
  return strstr(object->l_name, "/libc.so") || strstr(object->l_name, "/libpthread.so") ? LA_FLG_BINDTO : 0;
}

uintptr_t la_symbind64(Elf64_Sym *symbol, unsigned index, uintptr_t *from, uintptr_t *to, unsigned *flags,
                       const char *name) {
  if (!strcmp(name, "fsync")) return (uintptr_t)noting_fsync;
  return strcmp(name, "fdatasync") ? symbol->st_value : (uintptr_t)noting_fdatasync;
}
`;

/** The bytes of a file that were written after its last sync. A power cut may take any of them. */
export interface Unsynced {
  readonly path: string;
  readonly from: number;
  readonly length: number;
  readonly writtenMs: number;
}

/** Knows which bytes of real nodes' logs are not synced. */
export class UnsyncedBytes {
  /** It needs Linux and a C compiler. */
  static get isPossible(): boolean {
    return process.platform === 'linux' && spawnSync('cc', ['--version']).status === 0;
  }

  /** Nodes must start with these variables. */
  readonly environment: Readonly<Record<string, string>>;

  constructor(private readonly folder: string) {
    const library = join(folder, 'sync-notes.so');
    const flags = ['-shared', '-fPIC', '-O2', `-DNOTES=${JSON.stringify(folder)}`, '-x', 'c'];
    execFileSync('cc', [...flags, '-o', library, '-'], { input: SYNC_NOTES });
    this.environment = {
      LD_PRELOAD: library,
      LD_AUDIT: library,
      // An audited program has little room for thread-local variables, too little for Redis's jemalloc.
      GLIBC_TUNABLES: 'glibc.rtld.optional_static_tls=16384',
      // A sync through io_uring would pass the library by.
      UV_USE_IO_URING: '0',
    };
  }

  /** Of the newest file of RocksDB's own log, in this data folder. */
  ofRocksDb(dir: string): Unsynced {
    return this.ofFiles(dir, /^\d+\.log$/).at(-1)!;
  }

  ofCommitLog(dir: string): Unsynced[] {
    return this.ofFiles(dir, /^commits-/).filter(({ length }) => length > 0);
  }

  isInSyncedCommitLog(dir: string, text: string): boolean {
    return this.ofFiles(dir, /^commits-/).some(({ path, from }) =>
      readFileSync(path).subarray(0, from).includes(text),
    );
  }

  private ofFiles(dir: string, pattern: RegExp): Unsynced[] {
    const database = realpathSync(join(dir, 'db'));
    const names = readdirSync(database).filter((name) => pattern.test(name));
    return names.sort().map((name) => {
      const path = join(database, name);
      const note = join(this.folder, path.replaceAll('/', '_'));
      const noted = existsSync(note) ? readFileSync(note) : Buffer.alloc(0);
      const from = noted.length === 0 ? 0 : noted.readDoubleLE();
      const end = readFileSync(path).findLastIndex((byte) => byte !== 0) + 1;
      return { path, from, length: Math.max(0, end - from), writtenMs: statSync(path).mtimeMs };
    });
  }
}

/** Overwrites bytes with the zeros that a disk has where they never arrived. */
export function lose({ path, from, length }: Omit<Unsynced, 'writtenMs'>): void {
  const file = openSync(path, 'r+');
  writeSync(file, Buffer.alloc(length), 0, length, from);
  closeSync(file);
}
