import type { Kind } from './kinds.js';

export interface SettingRow<T = unknown> {
  readonly kind: Kind<T>;
  /** As it would be written in a file. */
  readonly byDefault: string;
  /** May be changed by CONFIG SET while the node runs. */
  readonly mutable: boolean;
  /** Must be the same on all nodes: compared when two nodes meet. */
  readonly shared: boolean;
  readonly unit?: string;
  /** A table: several lines of a config file add up, with this between them. */
  readonly lines?: string;
  /** Who sets it names only what is to change: the rest stays. */
  readonly inParts?: true;
  /** Is not to be read in logs and errors. */
  readonly secret?: true;
  readonly doc: string;
}

interface Extras {
  readonly mutable?: true;
  readonly shared?: true;
  readonly unit?: string;
  readonly lines?: string;
  readonly inParts?: true;
  readonly secret?: true;
}

export const mutable = { mutable: true } as const;
export const secret = { secret: true } as const;
export const mutableMs = { mutable: true, unit: 'ms' } as const;
export const mutableBytes = { mutable: true, unit: 'bytes' } as const;

export function row<T>(kind: Kind<T>, byDefault: string, doc: string, extras: Extras = {}): SettingRow<T> {
  return { mutable: false, shared: false, ...extras, kind, byDefault, doc };
}
