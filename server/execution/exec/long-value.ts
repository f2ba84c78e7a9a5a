// Values that are too long for a handler to read or write at once.

import type { ChunkedString, TextType } from '../../../storage/values/index.js';
import type { Value } from '../../services/table/index.js';

/**
 * A handler's view of a string that is stored in chunks. Reading the whole `payload` counts against
 * `max-command-memory`.
 */
export class LongValue implements Value {
  private whole: string | undefined;

  constructor(
    readonly type: TextType,
    readonly chunks: ChunkedString,
    readonly expireAt: number,
    private readonly readWhole: () => string,
  ) {}

  get payload(): string {
    this.whole ??= this.readWhole();
    return this.whole;
  }
}
