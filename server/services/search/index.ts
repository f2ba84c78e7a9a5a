// What a search means: schemas, documents, queries, matching, scores and replies. It knows no storage.

export { Best } from './best.js';
export { allFields, fieldReader, numberText } from './content.js';
export { createArguments, parseAlter, parseCreate } from './create.js';
export {
  type Document,
  type HashFields,
  IndexingFailure,
  type Point,
  type Source,
  type Vector,
} from './document.js';
export { documentOf } from './extract.js';
export { parsePoint } from './geo.js';
export { byDistance, hitMaker, hitOrder, plainHits } from './hits.js';
export { matcherOf } from './match.js';
export { parseQuery } from './parse-query.js';
export { parseSearch } from './parse-search.js';
export type {
  GeoNode,
  Knn,
  Pattern,
  PatternNode,
  Query,
  QueryNode,
  RangeNode,
  TagNode,
  TermNode,
  VectorRangeNode,
  VectorTarget,
} from './query.js';
export { leavesOf } from './query.js';
export { QueryOptions } from './query-options.js';
export { writeSearchReply } from './reply.js';
export type { Corpus, Hit, Rank, Scorer, SearchRequest, Selection } from './request.js';
export {
  coversKey,
  type Field,
  fieldNamed,
  type GeoField,
  type IndexDefinition,
  type Metric,
  type NumericField,
  type TagField,
  type TextField,
  type VectorField,
} from './schema.js';
export { foldCase } from './text.js';
export { distanceBetween, ELEMENTS } from './vectors.js';
export { badArguments, shown, unsupported, Words } from './words.js';
