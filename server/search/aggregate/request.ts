// Reads the arguments of FT.AGGREGATE. Names and expressions are checked later, in `plan.ts`.
import { lowerCaseAsciiOnly } from '../../protocol/formats/index.js';
import { CommandError } from '../../protocol/resp/index.js';
import {
  badArgumentsError,
  type IndexDefinition,
  parseSearchQuery,
  QueryOptions,
  SearchArgumentReader,
  type SearchHitCriteria,
  truncateForError,
} from '../query/index.js';

/** A request with more arguments, or with longer expressions in all, is refused. */
const MAX_ARGUMENTS = 2048;
const MAX_EXPRESSION_BYTES = 256 * 1024;
const DEFAULT_CURSOR_COUNT = 1000;
/** The default of MAXIDLE. A longer time is shortened to this, as in Redis. */
const MAX_IDLE_MS = 300_000;

/** The property with a hit's score. */
export const SCORE_PROPERTY = '__score';

export interface GroupByStep {
  readonly kind: 'group';
  readonly properties: readonly string[];
  readonly reducers: readonly { name: string; args: readonly string[]; alias: string }[];
}

/** As in Redis, the SORTBY and LIMIT between two groupings form one step, in whichever order they come. */
export interface SortAndLimitStep {
  readonly kind: 'arrange';
  readonly keys: { property: string; isDescending: boolean }[];
  offset: number;
  count?: number;
}

export type AggregateStep =
  | GroupByStep
  | SortAndLimitStep
  | { readonly kind: 'loadAll' }
  | { readonly kind: 'load'; readonly identifier: string; readonly alias: string }
  | { readonly kind: 'apply'; readonly text: string; readonly alias: string }
  | { readonly kind: 'filter'; readonly text: string };

export interface CursorOptions {
  count: number;
  idleMs: number;
}

export function stripAtSign(name: string): string {
  return name.startsWith('@') ? name.slice(1) : name;
}

/** Reads any COUNT and MAXIDLE into `options`. A zero changes nothing. */
export function readAggregateCursorOptions(words: SearchArgumentReader, options: CursorOptions): void {
  for (;;) {
    if (words.accept('COUNT')) options.count = words.count('COUNT') || options.count;
    else if (words.accept('MAXIDLE')) {
      // redis-py sends a number with a fraction.
      const ms = words.number('MAXIDLE');
      if (ms < 0) throw badArgumentsError('MAXIDLE', 'Expected a positive number');
      options.idleMs = Math.min(ms, MAX_IDLE_MS) || options.idleMs;
    } else return;
  }
}

function propertyOf(option: string, word: string): string {
  if (word.startsWith('@')) return word.slice(1);
  throw badArgumentsError(
    option,
    `Unknown property \`${truncateForError(word)}\`. Did you mean \`@${truncateForError(word)}\`?`,
  );
}

export class AggregateRequest {
  readonly options: QueryOptions;
  readonly selection: SearchHitCriteria;
  readonly steps: AggregateStep[] = [];
  loadsAll = false;
  addsScores = false;
  /** True if hits must be counted even after a LIMIT is reached. */
  countsAll = false;
  cursor: CursorOptions | undefined;
  /** True for the steps of FT.HYBRID, whose rows have a score without ADDSCORES. */
  readonly isFused: boolean;
  /** The properties that the fusion gives to rows. */
  readonly givenNames: string[] = [];
  private readonly words: SearchArgumentReader;
  private arranged: SortAndLimitStep | undefined;
  private expressionBytes = 0;

  /** FT.HYBRID passes `readFused`, which reads one option of its own if that comes next. */
  constructor(
    definition: IndexDefinition,
    argv: readonly string[],
    readFused?: (words: SearchArgumentReader) => boolean,
  ) {
    this.isFused = readFused !== undefined;
    if (argv.length > MAX_ARGUMENTS)
      throw new CommandError(`ERR an aggregation may have at most ${MAX_ARGUMENTS} arguments`);
    this.options = new QueryOptions(definition.language);
    this.words = new SearchArgumentReader(argv, 3);
    while (!this.words.isDone) if (!readFused?.(this.words)) this.readOption();
    const query = parseSearchQuery(definition, argv[2], this.options);
    this.selection = { definition, query, scorer: this.addsScores ? this.options.scorer : undefined };
  }

  private readOption(): void {
    const { words, steps } = this;
    if (words.accept('LOAD')) this.readLoad();
    else if (words.accept('GROUPBY')) this.readGroup();
    else if (words.accept('SORTBY')) this.readSort();
    else if (words.accept('LIMIT')) this.readLimit();
    else if (words.accept('FILTER')) steps.push({ kind: 'filter', text: this.expression('FILTER') });
    else if (words.accept('APPLY')) {
      const text = this.expression('APPLY');
      steps.push({ kind: 'apply', text, alias: words.accept('AS') ? words.next('AS') : text });
    } else if (words.accept('WITHCURSOR')) {
      this.cursor = { count: DEFAULT_CURSOR_COUNT, idleMs: MAX_IDLE_MS };
      readAggregateCursorOptions(words, this.cursor);
    } else if (words.accept('ADDSCORES')) this.addsScores = true;
    else if (words.accept('WITHCOUNT')) this.countsAll = true;
    else if (!words.accept('WITHOUTCOUNT') && !this.options.read(words)) throw words.unknown();
  }

  private expression(option: string): string {
    const text = this.words.next(option);
    this.expressionBytes += text.length;
    if (this.expressionBytes <= MAX_EXPRESSION_BYTES) return text;
    throw new CommandError(`ERR the expressions are longer than ${MAX_EXPRESSION_BYTES} bytes`);
  }

  private readLoad(): void {
    if (this.steps.some(({ kind }) => kind === 'group'))
      throw new CommandError('ERR LOAD must come before GROUPBY');
    if (this.words.accept('*')) {
      this.loadsAll = true;
      this.steps.push({ kind: 'loadAll' });
      return;
    }
    const fields = new SearchArgumentReader(this.words.list('LOAD'), 0);
    while (!fields.isDone) {
      const identifier = stripAtSign(fields.next('LOAD'));
      this.steps.push({
        kind: 'load',
        identifier,
        alias: fields.accept('AS') ? fields.next('AS') : identifier,
      });
    }
  }

  private readGroup(): void {
    const { words } = this;
    const properties = words.list('GROUPBY').map((word) => propertyOf('GROUPBY', word));
    const reducers = [];
    while (words.accept('REDUCE')) {
      const name = words.peek();
      words.next('REDUCE');
      const args = words.list(name);
      const generated = lowerCaseAsciiOnly(`__generated_alias${name}${args.map(stripAtSign)}`);
      reducers.push({ name, args, alias: words.accept('AS') ? words.next('AS') : generated });
    }
    this.steps.push({ kind: 'group', properties, reducers });
    this.arranged = undefined;
  }

  private readSort(): void {
    const { words, steps } = this;
    const keys = new SearchArgumentReader(words.list('SORTBY'), 0);
    const most = words.accept('MAX') ? words.count('MAX') : 0;
    if (keys.isDone && most === 0) return;
    const step = this.arrangeStep();
    if (step.keys.length > 0)
      throw new CommandError('Multiple SORTBY steps are not allowed. Sort multiple fields in a single step');
    // The keys may have been computed after an earlier LIMIT.
    steps.push(...steps.splice(steps.indexOf(step), 1));
    while (!keys.isDone) {
      const property = propertyOf('SORTBY', keys.next('SORTBY'));
      const isDescending = keys.acceptAny(['ASC', 'DESC']) === 'DESC';
      // A repeated key decides nothing, but would be compared again.
      if (!step.keys.some((key) => key.property === property)) step.keys.push({ property, isDescending });
    }
    step.count = most || step.count;
  }

  private readLimit(): void {
    const step = this.arrangeStep();
    [step.offset, step.count] = this.words.limit();
    if (step.count === 0) this.countsAll = true;
  }

  /** Returns the step that sorts and limits the rows since the last grouping. It adds a missing one. */
  arrangeStep(): SortAndLimitStep {
    if (this.arranged === undefined) {
      this.arranged = { kind: 'arrange', keys: [], offset: 0 };
      this.steps.push(this.arranged);
    }
    return this.arranged;
  }
}
