import { copyOf } from '../../../storage/values/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import { isJsonNumber, Budget as PathBudget, parsePath } from '../json/index.js';
import {
  allFields,
  type Document,
  fieldNamed,
  fieldReader,
  type Hit,
  MAX_PATHS_BYTES,
  valuesAt,
} from '../search/index.js';
import type { Budget } from './budget.js';
import type { AggregateRequest } from './request.js';
import { numberIn, type Row, sizeOf } from './values.js';

type Reader = (hit: Hit) => string | number | undefined;

/** Makes the row of a hit. It loads the fields of all steps at once, so that no stage keeps a document. */
export class Loader {
  readonly readers = new Map<string, Reader>();
  /** The properties that steps compute with. Of a JSON path they get the first match, in every dialect. */
  readonly operands = new Set<string>();
  /** All paths of one row share this budget. */
  private paths = new PathBudget();
  private pathBytes = 0;

  constructor(
    private readonly request: AggregateRequest,
    private readonly budget: Budget,
  ) {
    for (const name of request.selection.query.distanceNames)
      this.readers.set(name, (hit) => hit.distances.get(name));
    if (request.addsScores) this.readers.set('__score', (hit) => hit.score);
  }

  load(identifier: string, alias: string): void {
    this.pathBytes += (
      fieldNamed(this.request.selection.definition, identifier)?.identifier ?? identifier
    ).length;
    if (this.pathBytes > MAX_PATHS_BYTES)
      throw new Refusal(`ERR the paths to load are longer than ${MAX_PATHS_BYTES} bytes`);
    this.readers.set(alias, this.readerOf(identifier, alias));
  }

  /**
   * Loads a property that a step uses without a LOAD, or returns false. As in Redis, a sortable text or tag
   * then has the form by which it is sorted.
   */
  loadImplicitly(name: string): boolean {
    const { selection, loadsAll } = this.request;
    const field = fieldNamed(selection.definition, name);
    if (field?.isSortable && !loadsAll && (field.type === 'TEXT' || field.type === 'TAG'))
      this.readers.set(name, (hit) => hit.document.sortValue(field));
    else if (field !== undefined || name === '__key' || loadsAll) this.load(name, name);
    return this.readers.has(name);
  }

  rowOf(hit: Hit): Row {
    this.paths = new PathBudget();
    const row: Row = new Map();
    const set = (name: string, value: ReturnType<Reader>): void => {
      if (value === undefined) return;
      this.budget.work(sizeOf(value));
      row.set(name, typeof value === 'string' ? copyOf(value) : value);
    };
    for (const [name, read] of this.readers) set(name, read(hit));
    if (this.request.loadsAll)
      for (const [name, value] of allFields(hit.document, this.request.options.dialect))
        if (!row.has(name)) set(copyOf(name), value);
    return row;
  }

  private readerOf(identifier: string, alias: string): Reader {
    const { selection, options, addsScores } = this.request;
    if (identifier === '__key') return (hit) => hit.key;
    if (selection.query.distanceNames.includes(identifier) || (addsScores && identifier === '__score'))
      return this.readers.get(identifier)!;
    const [first, shown] = [1, options.dialect].map((dialect) =>
      fieldReader(selection.definition, identifier, dialect),
    );
    const isNumber = this.numberTest(identifier);
    return ({ document }) => {
      const text = (this.operands.has(alias) ? first : shown)(document, this.paths);
      const number = numberIn(text);
      return number !== undefined && isNumber(document) ? number : text;
    };
  }

  /** The schema says which fields are numbers. For other JSON paths, the document says so. */
  private numberTest(identifier: string): (document: Document) => boolean {
    const { definition } = this.request.selection;
    const field = fieldNamed(definition, identifier);
    if (field !== undefined || definition.on === 'HASH' || !identifier.startsWith('$'))
      return () => field?.type === 'NUMERIC';
    const path = parsePath(identifier);
    return ({ source }) => 'json' in source && isJsonNumber(valuesAt(path, source)[0]);
  }
}
