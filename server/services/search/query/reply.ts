// The reply of FT.SEARCH.

import { scoreText } from '../../../protocol/formats/index.js';
import { Refusal, type ReplyWriter } from '../../../protocol/resp/index.js';
import { Budget } from '../../../types/json/documents/index.js';
import { allFields, fieldReader, numberText } from './content.js';
import { Excerpts } from './excerpts/excerpts.js';
import { MAX_STEPS } from './limits.js';
import type { Hit, SearchRequest } from './request.js';

/** The memory that a field takes in a reply, besides its name and value. */
const FIELD_BYTES = 64;

/**
 * Writes the reply for the hits that LIMIT leaves. RETURN can repeat a value under many names, so its fields
 * are bounded by `mostBytes`. A refusal comes before anything is written. This empties `page`, so that each
 * document is freed as its copy is made.
 */
export function writeSearchReply(
  reply: ReplyWriter,
  request: SearchRequest,
  total: number,
  page: Hit[],
  mostBytes = Infinity,
): void {
  const { hasContent, withScores, withSortKeys } = request;
  if (hasContent && page.length * (request.returned?.length ?? 0) > MAX_STEPS)
    throw new Refusal(`ERR the reply reads more than ${MAX_STEPS} fields: lower LIMIT or RETURN less`);
  const contentOf = hasContent ? contentReader(request, mostBytes) : undefined;
  const rows = Array.from(drain(page), (hit) => ({
    key: hit.key,
    score: hit.score,
    sortKey: withSortKeys ? sortKeyOf(request, hit) : undefined,
    content: contentOf?.(hit),
  }));
  const parts = 1 + Number(withScores) + Number(withSortKeys) + Number(hasContent);
  const isMap = reply.resp === 3;
  const named = (name: string): ReplyWriter => {
    if (isMap) reply.simple(name);
    return reply;
  };
  if (isMap) {
    reply.map(5);
    named('attributes').array(0);
    named('format').simple('STRING');
    named('results').array(rows.length);
  } else {
    reply.array(1 + rows.length * parts);
    reply.integer(total);
  }
  for (const { key, score, sortKey, content } of drain(rows)) {
    if (isMap) reply.map(parts + 1);
    named('id').bulk(key);
    if (withScores) named('score').double(scoreText(score));
    if (withSortKeys) named('sortkey').bulk(sortKey);
    if (content !== undefined) {
      named('extra_attributes').map(content.size);
      for (const [name, value] of content) {
        reply.bulk(name);
        reply.bulk(value);
      }
    }
    if (isMap) named('values').array(0);
  }
  if (!isMap) return;
  named('total_results').integer(total);
  named('warning').array(0);
}

function* drain<T>(items: T[]): Iterable<T> {
  items.reverse();
  while (items.length > 0) yield items.pop()!;
}

/** As in Redis, the distances come first, and then the field of SORTBY. */
function contentReader(request: SearchRequest, mostBytes: number): (hit: Hit) => Map<string, string | null> {
  const { definition, dialect, query, returned, sortBy } = request;
  const { tags, summaries } = request.excerpts;
  const leading = new Set(query.distanceNames);
  if (sortBy !== undefined) leading.add(sortBy.name);
  const placeOf = (name: string): number => (!leading.has(name) ? 2 : name === sortBy?.field?.name ? 1 : 0);
  // The fields that HIGHLIGHT or SUMMARIZE names come before the others.
  const isPlain = (name: string): number => Number(!tags.has(name) && !summaries.has(name));
  const columns = (returned ?? [...leading].map((name) => ({ name, identifier: name })))
    .map((column) => ({ ...column, read: fieldReader(definition, column.identifier, dialect) }))
    .sort((a, b) => placeOf(a.name) - placeOf(b.name) || isPlain(a.name) - isPlain(b.name));
  const budget = new Budget();
  let bytes = 0;
  const keep = (more: number): void => {
    bytes += more;
    if (bytes > mostBytes)
      throw new Refusal(`ERR the reply needs more than ${mostBytes} bytes: lower LIMIT or RETURN less`);
  };
  const excerpts = tags.size + summaries.size > 0 ? new Excerpts(request, keep) : undefined;
  return ({ document, distances }) => {
    const content = new Map<string, string | null>();
    for (const { name, identifier, read } of columns) {
      const distance = distances.get(identifier);
      const value = distance === undefined ? read(document.source, budget) : numberText(distance);
      if (value === undefined) continue;
      keep(FIELD_BYTES + name.length + (value?.length ?? 0));
      content.set(name, value);
    }
    if (returned === undefined)
      for (const [name, value] of allFields(document.source, dialect))
        if (!distances.has(name)) content.set(name, value);
    excerpts?.apply(document, content);
    return content;
  };
}

function sortKeyOf(
  { sortBy, hasContent, returned }: SearchRequest,
  { sortValue, document: { source } }: Hit,
): string | undefined {
  if (sortValue === undefined) return undefined;
  // When Redis loads a whole hash, the stored text replaces a sort key that did not come from its index.
  if (hasContent && returned === undefined && 'hash' in source && sortBy?.field?.isSortable === false)
    return `$${source.hash.get(sortBy.field.identifier)}`;
  return typeof sortValue === 'number' ? `#${scoreText(sortValue)}` : `$${sortValue}`;
}
