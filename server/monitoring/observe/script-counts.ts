import type { CommandRow } from '../../execution/table/index.js';

interface RowCounts {
  ok: number;
  failed: number;
  rejected: number;
}

/** A longer first word is not the name of an error, for Redis. */
const MOST_ERROR_CHARS = 31;

/** The name that `errorstats` counts an error under. `reply`: from its minus sign on. */
export function errorName(reply: string): string {
  const end = reply.indexOf(' ');
  return end > 0 && end <= MOST_ERROR_CHARS ? reply.slice(1, end) : 'ERR';
}

/**
 * The calls of one run of a script. A run may be thrown away, so the statistics get them only when it has
 * taken place.
 */
export class ScriptCounts {
  readonly rows = new Map<CommandRow, RowCounts>();
  /** By name. */
  errors: Map<string, number> | undefined;
  private lastError = '';

  /** `error`: the call's reply, if that is one. */
  ran(row: CommandRow, error?: string): void {
    if (error === undefined) return void this.of(row).ok++;
    this.of(row).failed++;
    this.addError(error, 1);
  }

  rejected(row: CommandRow | undefined, error: string): void {
    if (row !== undefined) this.of(row).rejected++;
    this.addError(error, 1);
  }

  /** The script has ended with this error. If a call gave it, it counts once: as the reply to the client. */
  endedWith(error: string): void {
    if (this.lastError !== '' && error.startsWith(this.lastError.trimEnd())) this.addError(error, -1);
  }

  private addError(error: string, count: number): void {
    const name = errorName(error);
    this.errors ??= new Map();
    this.errors.set(name, (this.errors.get(name) ?? 0) + count);
    this.lastError = error;
  }

  private of(row: CommandRow): RowCounts {
    let counts = this.rows.get(row);
    if (counts === undefined) {
      counts = { ok: 0, failed: 0, rejected: 0 };
      this.rows.set(row, counts);
    }
    return counts;
  }
}
