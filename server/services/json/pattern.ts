// The regular expressions of `=~`. RE2 has nearly the syntax of Redis's engine, and never backtracks.

import { createRequire } from 'node:module';
import type { RE2JS } from 're2js';
import { Refusal } from '../../protocol/resp/index.js';
import type { Budget } from './limits.js';

/** A longer expression is refused. */
const MAX_PATTERN_BYTES = 1024;
/** The steps for compiling, for each byte of an expression and each instruction of its program. */
const COMPILE_STEPS = 50;
/** At worst every instruction looks at every byte. This many such looks count as a step. */
const LOOKS_PER_STEP = 4;
/** One selection keeps this many programs. The next one replaces them all. */
const KEPT_PROGRAMS = 8;

/** The library is loaded by the first filter that needs it. */
let engine: typeof import('re2js') | undefined;

function decoded(bytes: string): string {
  return /[\x80-\xff]/.test(bytes) ? Buffer.from(bytes, 'latin1').toString() : bytes;
}

export class Patterns {
  private readonly programs = new Map<string, RE2JS | null>();

  constructor(private readonly budget: Budget) {}

  /** Whether the expression matches any part of the text. An invalid expression matches nothing. */
  finds(pattern: string, text: string): boolean {
    if (!this.programs.has(pattern)) {
      if (this.programs.size === KEPT_PROGRAMS) this.programs.clear();
      this.programs.set(pattern, this.compile(pattern));
    }
    const program = this.programs.get(pattern);
    if (!program) return false;
    this.budget.spend(Math.ceil(((text.length + 1) * program.programSize()) / LOOKS_PER_STEP));
    return program.matcher(decoded(text)).find();
  }

  private compile(pattern: string): RE2JS | null {
    if (pattern.length > MAX_PATTERN_BYTES)
      throw new Refusal(
        `ERR a regular expression in a JSON path may have at most ${MAX_PATTERN_BYTES} bytes`,
      );
    engine ??= createRequire(import.meta.url)('re2js') as typeof import('re2js');
    this.budget.spend(pattern.length * COMPILE_STEPS);
    try {
      const program = engine.RE2JS.compile(decoded(pattern));
      this.budget.spend(program.programSize() * COMPILE_STEPS);
      return program;
    } catch (error) {
      if (error instanceof engine.RE2JSException) return null;
      throw error;
    }
  }
}
