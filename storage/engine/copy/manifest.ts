import { Fields, readLog } from '../recovery/rocks-log.js';

/** The tags of an edit's fields, from RocksDB's `db/version_edit.h`. */
const COMPARATOR = 1;
const DELETED_TABLE = 6;
const NEW_TABLE = 103;
/** These fields are one number: of a log, the next file, the last row or a column family. */
const NUMBERS: ReadonlySet<number> = new Set([2, 3, 4, 9, 10, 200, 203]);
/** A tag with this bit is followed by a string, which a reader may skip. */
const SKIPPABLE = 1 << 13;
const END_OF_TABLE = 1;

/** Returns the sizes of a database's tables by their numbers. Throws unless the MANIFEST is whole. */
export function tablesIn(manifest: string): Map<number, number> {
  const tables = new Map<number, number>();
  const hole = readLog(manifest, (edit) => applyEdit(new Fields(edit), tables));
  if (hole !== null) throw new Error('the MANIFEST cannot be read to its end');
  return tables;
}

/** An edit lists its deletions first, so a table that only moves to another level stays. */
function applyEdit(fields: Fields, tables: Map<number, number>): void {
  while (!fields.isOver) {
    const tag = fields.number();
    if (tag === DELETED_TABLE) tables.delete(numberOfTable(fields));
    else if (tag === NEW_TABLE) {
      tables.set(numberOfTable(fields), fields.number());
      skipDetails(fields);
    } else if (NUMBERS.has(tag)) fields.number();
    else if (tag === COMPARATOR || (tag & SKIPPABLE) !== 0) fields.string();
    else throw new Error(`the MANIFEST has the unknown field ${tag}`);
  }
}

/** The table's level comes first. */
function numberOfTable(fields: Fields): number {
  fields.number();
  return fields.number();
}

/** Skips a table's first and last key, its first and last sequence number, and its optional fields. */
function skipDetails(fields: Fields): void {
  fields.string();
  fields.string();
  fields.number();
  fields.number();
  while (!fields.isOver && fields.number() !== END_OF_TABLE) fields.string();
}
