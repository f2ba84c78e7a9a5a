import { copyOf } from '../../../storage/values/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import { Budget as PathBudget, parsePath } from '../json/index.js';
import {
  ARRAYS_DIALECT,
  allFields,
  fieldNamed,
  fieldReader,
  type Hit,
  MAX_PATHS_BYTES,
  operandReader,
} from '../search/index.js';
import type { Budget } from './budget.js';
import type { AggregateRequest } from './request.js';
import { type Row, setStored, shownName, sizeOf, type Value } from './values.js';

type Reader = (hit: Hit) => Value | undefined;

/** Makes the row of a hit. It loads the fields of all steps at once, so that no stage keeps a document. */
export class Loader {
  readonly readers = new Map<string, Reader>();
  /** The properties that are read in the form by which they are sorted. */
  readonly sortForms = new Set<string>();
  /** The readers of operands that no step has asked for yet. */
  private readonly unasked = new Map<string, Reader>();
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
    const { selection, options } = this.request;
    const computed = this.computed(identifier);
    this.unasked.delete(alias);
    this.readers.set(alias, computed ?? this.operandOf(identifier));
    if (computed || selection.definition.on === 'HASH' || options.dialect < ARRAYS_DIALECT) return;
    this.unasked.set(alias, this.readers.get(alias)!);
    this.readers.set(alias, this.textOf(identifier));
  }

  /** Steps compute with the first match of a JSON path, also in a dialect whose reply shows all matches. */
  computeWith(name: string, showsAll = true): void {
    const operand = this.unasked.get(name);
    if (operand === undefined) return;
    if (showsAll) this.readers.set(shownName(name), this.readers.get(name)!);
    this.readers.set(name, operand);
    this.unasked.delete(name);
  }

  /**
   * Loads a property that a step uses without a LOAD, or returns false. As in Redis, a sortable text or tag
   * then has the form by which it is sorted.
   */
  loadImplicitly(name: string, isAfterLoadAll: boolean): boolean {
    const { selection, loadsAll } = this.request;
    const field = fieldNamed(selection.definition, name);
    if (field?.isSortable && !isAfterLoadAll && (field.type === 'TEXT' || field.type === 'TAG')) {
      this.readers.set(name, (hit) => hit.document.sortValue(field));
      this.sortForms.add(name);
    } else if (field !== undefined || name === '__key' || loadsAll) this.load(name, name);
    this.computeWith(name, false);
    if (loadsAll && field?.type === 'NUMERIC' && selection.definition.on === 'HASH')
      this.readers.set(shownName(name), this.textOf(name));
    return this.readers.has(name);
  }

  rowOf(hit: Hit): Row {
    this.paths = new PathBudget();
    const row: Row = new Map();
    const set = (name: string, value: ReturnType<Reader>): void => {
      if (value === undefined) return;
      this.budget.work(sizeOf(value));
      setStored(row, name, typeof value === 'string' ? copyOf(value) : value);
    };
    for (const [name, read] of this.readers) set(name, read(hit));
    if (this.request.loadsAll)
      for (const [name, value] of allFields(hit.document.source, this.request.options.dialect))
        if (!row.has(name)) set(copyOf(name), value);
    return row;
  }

  private computed(identifier: string): Reader | undefined {
    const { selection, addsScores } = this.request;
    if (identifier === '__key') return (hit) => hit.key;
    const isOfHit =
      selection.query.distanceNames.includes(identifier) || (addsScores && identifier === '__score');
    return isOfHit ? this.readers.get(identifier) : undefined;
  }

  private operandOf(identifier: string): Reader {
    const { definition } = this.request.selection;
    // LOAD refuses a malformed path, which RETURN only leaves out.
    if (definition.on === 'JSON' && identifier[0] === '$' && !fieldNamed(definition, identifier))
      parsePath(identifier);
    const read = operandReader(definition, identifier);
    return ({ document }) => read(document.source, this.paths);
  }

  private textOf(identifier: string): Reader {
    const { selection, options } = this.request;
    const read = fieldReader(selection.definition, identifier, options.dialect);
    return ({ document }) => read(document.source, this.paths);
  }
}
