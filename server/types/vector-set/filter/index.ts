// The expressions of VSIM's FILTER. README.md describes the language.

import { Refusal } from '../../../protocol/resp/index.js';
import { fieldOf } from './attributes.js';
import { compile, type Program } from './compile.js';
import { isTrue, type Value } from './values.js';

/** A longer expression is refused, since it is compiled without a pause. */
const MOST_EXPRESSION_BYTES = 1024 * 1024;
/** A search is refused at an element whose `workOf` is higher, since judging an element cannot pause. */
const MOST_WORK = 2 ** 26;
/** An instruction takes about as long as reading this many bytes of attributes. */
const INSTRUCTION_WORK = 8;

export class Filter {
  private readonly fields: Value[] = [];
  private readonly stack: Value[] = [];
  /** How often the attributes may be read through, which is once for each mention of a field. */
  private readonly passes: number;
  private readonly ownWork: number;

  constructor(private readonly program: Program) {
    const { instructions } = program;
    this.passes = instructions.filter(({ field }) => field >= 0).length;
    this.ownWork = instructions.reduce(
      (sum, { value }) => sum + INSTRUCTION_WORK + (typeof value === 'string' ? value.length : 0),
      0,
    );
  }

  /** The most work that `matches` takes, in bytes read. */
  workOf(attributes: string): number {
    return this.ownWork + this.passes * attributes.length;
  }

  /** An element without attributes matches no expression. */
  matches(attributes: string | undefined): boolean {
    if (attributes === undefined) return false;
    if (this.workOf(attributes) > MOST_WORK)
      throw new Refusal(
        `ERR this FILTER names fields too often for attributes of ${attributes.length} bytes`,
      );
    const { fields, stack } = this;
    const { names, instructions } = this.program;
    // A missing field fails the whole expression, even in a branch of `or` that is not needed.
    for (let i = 0; i < names.length; i++) {
      const value = fieldOf(attributes, names[i]);
      if (value === undefined) return false;
      fields[i] = value;
    }
    let top = -1;
    for (const { operator, field, value } of instructions) {
      if (operator === undefined) stack[++top] = field < 0 ? value : fields[field];
      else {
        const right = stack[top];
        top -= operator.operands - 1;
        stack[top] = operator.apply(stack[top], right);
      }
    }
    return isTrue(stack[0]);
  }
}

/** Throws a `CommandError` with Redis's text if the expression is malformed. */
export function compileFilter(expression: string): Filter {
  if (expression.length > MOST_EXPRESSION_BYTES)
    throw new Refusal(`ERR a FILTER expression may have at most ${MOST_EXPRESSION_BYTES} bytes`);
  return new Filter(compile(expression));
}
