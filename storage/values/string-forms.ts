// Chooses between the two forms of a long string: chunks at fixed offsets, or named elements.

import { ChunkedString } from './chunked-string.js';
import type { LargeElements } from './collections/large-elements.js';
import type { Dot } from './context.js';
import { ElementString } from './element-string.js';
import { hasElements } from './kinds.js';
import type { TextType } from './version-type.js';

export function textInChunks(text: string, dot: Dot, type: TextType): ChunkedString {
  return hasElements(type) ? ElementString.of(text, dot, type) : ChunkedString.of(text, dot, type);
}

export function stringOfChunks(chunks: LargeElements, type: TextType): ChunkedString {
  return hasElements(type) ? new ElementString(chunks, type) : new ChunkedString(chunks, type);
}
