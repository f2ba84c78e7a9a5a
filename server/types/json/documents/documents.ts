// Parsed documents. The cache maps a text to its tree, and neither ever changes. So no failed command,
// dropped transaction or write from another node can make an entry wrong, and nothing is ever invalidated.

import { type ChunkedString, copyOf } from '../../../../storage/values/index.js';
import { COPIES } from '../../../settings/config/index.js';
import { canonicalJson } from './canonical.js';
import { type Budget, expectDocumentBytes } from './limits.js';
import { spliceOf } from './splice.js';
import { parseStored, treeBytesOf } from './stored-text.js';
import type { JsonValue } from './value.js';

export interface JsonDocument {
  readonly text: string;
  readonly root: JsonValue;
  /** It depends only on the text, so a request is refused alike whether its document is cached or not. */
  readonly treeBytes: number;
  /** The length of all texts that the tree's strings were cut from. V8 keeps those texts whole. */
  readonly sourceBytes: number;
}

/** An entry is emptied when it leaves the cache, because the chunks that lead to it may live on. */
interface Entry {
  document: JsonDocument | undefined;
}

/** The size of the cache until a node calls `leftOf`. */
const FIRST_CACHE_BYTES = 8 << 20;
/** V8 hashes a long string only by its length, so a lookup may compare all entries. */
const MAX_CACHED_DOCUMENTS = 1024;
/** Parsed documents may take this share of `cache-size`. */
const CACHE_SHARE = 1 / 4;
/** They take it in this many steps, so that the tables that follow the record cache's size rarely change. */
const SHARE_STEPS = 8;
/** A document is parsed anew once the texts that its tree may keep alive are this many times its size. */
const MOST_SOURCES = 4;

function parsed(canonical: string, budget: Budget | undefined): JsonDocument {
  const treeBytes = treeBytesOf(canonical);
  budget?.hold(treeBytes);
  const text = copyOf(canonical);
  return { text, root: parseStored(text), treeBytes, sourceBytes: text.length };
}

/** Parses a command's argument. */
export function parseArgument(json: string, budget: Budget): JsonValue {
  return parsed(canonicalJson(json, budget), budget).root;
}

function weightOf({ text, treeBytes, sourceBytes }: JsonDocument): number {
  return text.length + treeBytes + sourceBytes;
}

export class DocumentCache {
  private readonly byText = new Map<string, Entry>();
  private readonly byChunks = new WeakMap<object, Entry>();
  bytes = 0;

  /** Beyond `maxBytes`, the least recently used documents go. */
  constructor(private maxBytes: number) {}

  /**
   * Fits the documents into their share of a node's cache, and returns the bytes that are left for records.
   */
  leftOf(cacheBytes: number): number {
    this.maxBytes = cacheBytes * CACHE_SHARE;
    if (this.bytes === 0) return cacheBytes;
    this.trim();
    const step = this.maxBytes / SHARE_STEPS;
    return cacheBytes - Math.ceil(this.bytes / step) * step;
  }

  /** Returns the document of a stored text. The budget counts the tree before it is built. */
  open(text: string, budget?: Budget): JsonDocument {
    const cached = this.byText.get(text)?.document;
    if (cached !== undefined) budget?.hold(cached.treeBytes);
    return this.keep(cached ?? parsed(text, budget));
  }

  /** Like `open`, for a long text. Its chunks never change, so a hot document needs no read of them. */
  openLong(chunks: ChunkedString, budget: Budget): JsonDocument {
    budget.hold(chunks.length * COPIES.value);
    const text = this.byChunks.get(chunks.elements)?.document?.text ?? chunks.slice(0, chunks.length);
    const document = this.open(text, budget);
    const entry = this.byText.get(document.text);
    if (entry !== undefined) this.byChunks.set(chunks.elements, entry);
    return document;
  }

  /** Returns the document of an edited tree, whose new values come from `argumentBytes` of arguments. */
  edit(old: JsonDocument, root: JsonValue, argumentBytes: number, budget: Budget): JsonDocument {
    budget.spendOnText(old.treeBytes);
    const { start, end, text: added } = spliceOf(old.text, old.root, root, budget);
    expectDocumentBytes(old.text.length - (end - start) + added.length);
    const text = [old.text.slice(0, start), added, old.text.slice(end)].join('');
    const treeBytes = old.treeBytes + treeBytesOf(added) - treeBytesOf(old.text.slice(start, end));
    const sourceBytes = old.sourceBytes + argumentBytes;
    this.drop(old.text);
    const document = { text, root, treeBytes, sourceBytes };
    return sourceBytes > MOST_SOURCES * treeBytes ? document : this.keep(document);
  }

  private keep(document: JsonDocument): JsonDocument {
    if (weightOf(document) > this.maxBytes) return document;
    const entry = this.drop(document.text) ?? { document };
    entry.document = document;
    this.byText.set(document.text, entry);
    this.bytes += weightOf(document);
    this.trim();
    return document;
  }

  private trim(): void {
    while (this.bytes > this.maxBytes || this.byText.size > MAX_CACHED_DOCUMENTS)
      this.drop(this.byText.keys().next().value!);
  }

  private drop(text: string): Entry | undefined {
    const entry = this.byText.get(text);
    if (entry?.document === undefined) return undefined;
    this.byText.delete(entry.document.text);
    this.bytes -= weightOf(entry.document);
    entry.document = undefined;
    return entry;
  }
}

export const hotDocuments: DocumentCache = new DocumentCache(FIRST_CACHE_BYTES);
