// What a search means: schemas, documents, queries, matching, scores and replies. It knows no storage.

export {
  type Document,
  type HashFields,
  IndexingFailure,
  type Point,
  type Source,
  type Vector,
} from './document.js';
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
