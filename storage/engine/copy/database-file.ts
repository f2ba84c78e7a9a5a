/** One of the files that together hold a database at one moment: a table, a log or the MANIFEST. */
export interface DatabaseFile {
  readonly name: string;
  /** The length at that moment. A log may grow afterwards. */
  readonly bytes: number;
  /** Set for a table, which never changes. A restored folder may use its name again, but at another time. */
  readonly writtenMs?: number;
}

/** Whether a peer's description is well-formed, and names nothing outside a database's folder. */
export function isDatabaseFile(value: unknown): value is DatabaseFile {
  const { name, bytes } = (value ?? {}) as Partial<DatabaseFile>;
  const isNamed = typeof name === 'string' && /^(\d+\.(sst|log)|MANIFEST-\d+)$/.test(name);
  return isNamed && Number.isSafeInteger(bytes) && bytes! > 0;
}
