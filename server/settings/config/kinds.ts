import { z } from 'zod';
import { type PolicyRule, parseRules, RULES_ALLOWED } from './policy-rules.js';
import { parseRenames, RENAMES_ALLOWED, type Rename } from './renames.js';
import { parseUsers, printUsers, USERS_ALLOWED, type UserLine } from './users.js';
import { printWords } from './words.js';

/**
 * The type of a setting: it parses text from a flag, a file, the environment or CONFIG SET into a typed
 * value, and prints that value.
 */
export interface Kind<T> {
  readonly schema: z.ZodType<T>;
  /** A description of the allowed values, for error messages and the reference page. */
  readonly allowed: string;
  /** Returns the error that CONFIG SET gives for this invalid text, in Redis's words. */
  objection(text: string): string;
  print(value: T): string;
}

export const MB = 1024 * 1024;
export const GB = 1024 * MB;

export const UNITS: Readonly<Record<string, number>> = {
  '': 1,
  b: 1,
  k: 1000,
  kb: 1024,
  m: 1000 ** 2,
  mb: 1024 ** 2,
  g: 1000 ** 3,
  gb: 1024 ** 3,
};

const WHOLE_NUMBER = /^-?\d{1,15}$/;

function between(min: number, max: number): string {
  return `argument must be between ${min} and ${max} inclusive`;
}

export function integer(min: number, max: number): Kind<number> {
  const allowed = `a whole number from ${min} to ${max}`;
  const schema = z
    .string()
    .regex(WHOLE_NUMBER, allowed)
    .transform(Number)
    .refine((n) => n >= min && n <= max, allowed);
  const objection = (text: string): string =>
    WHOLE_NUMBER.test(text) ? between(min, max) : "argument couldn't be parsed into an integer";
  return { schema, allowed, objection, print: String };
}

/** A setting that takes a number, with or without a fractional part. */
export function decimal(min: number, max: number): Kind<number> {
  const allowed = `a number from ${min} to ${max}`;
  const schema = z
    .string()
    .regex(/^\d{1,9}(\.\d{1,9})?$/, allowed)
    .transform(Number)
    .refine((n) => n >= min && n <= max, allowed);
  return { schema, allowed, objection: mustBe(allowed), print: String };
}

/** A setting that takes a size in bytes, with Redis's optional units: k, kb, m, mb, g, gb. */
export function memory(min: number, max: number): Kind<number> {
  const upTo = max === Number.MAX_SAFE_INTEGER ? 'up' : `to ${printBytes(max)}`;
  const allowed = `a size from ${printBytes(min)} ${upTo}`;
  const schema = z
    .string()
    .transform((text, context) => {
      const bytes = parseBytes(text);
      if (bytes !== undefined) return bytes;
      context.addIssue({ code: 'custom', message: allowed });
      return z.NEVER;
    })
    .refine((n) => n >= min && n <= max, allowed);
  const objection = (text: string): string =>
    parseBytes(text) === undefined ? 'argument must be a memory value' : between(min, max);
  return { schema, allowed, objection, print: String };
}

/** A setting that takes a size in bytes, or `auto` to let the node choose. */
export function memoryOrAuto(min: number, max: number): Kind<number | 'auto'> {
  return orAuto(memory(min, max));
}

export function orAuto({ schema, allowed, objection }: Kind<number>): Kind<number | 'auto'> {
  const auto = z
    .string()
    .regex(/^auto$/i)
    .transform(() => 'auto' as const);
  return { schema: auto.or(schema), allowed: `auto, or ${allowed}`, objection, print: String };
}

/** Parses a size such as `512mb` into bytes. Returns undefined if the text is not a valid size. */
export function parseBytes(text: string): number | undefined {
  const parts = /^(\d{1,15})([a-z]*)$/.exec(text.toLowerCase());
  const unit = parts === null ? undefined : UNITS[parts[2]];
  return parts === null || unit === undefined ? undefined : Number(parts[1]) * unit;
}

/** Prints a size in the largest unit that keeps it exact. */
function printBytes(bytes: number): string {
  const unit = ['gb', 'mb', 'kb'].find((name) => bytes > 0 && bytes % UNITS[name] === 0) ?? '';
  return `${bytes / UNITS[unit]}${unit}`;
}

export function oneOf<T extends string>(...names: readonly T[]): Kind<T> {
  const allowed = names.join(', ');
  const schema = z
    .string()
    .transform((text) => text.toLowerCase())
    .refine((text): text is T => (names as readonly string[]).includes(text), allowed);
  const objection = (): string => `argument(s) must be one of the following: ${allowed}`;
  return { schema, allowed, objection, print: (value) => value };
}

/** The `allowed` text of yes/no settings. Callers compare with it to recognize such settings. */
export const YES_NO = 'yes, no';

export function yesNo(): Kind<boolean> {
  const { schema } = oneOf('yes', 'no');
  return {
    schema: schema.transform((text) => text === 'yes'),
    allowed: YES_NO,
    objection: () => "argument must be 'yes' or 'no'",
    print: (value) => (value ? 'yes' : 'no'),
  };
}

function mustBe(allowed: string): () => string {
  return () => `argument must be ${allowed}`;
}

export function text(allowed = 'any text', pattern = /^/): Kind<string> {
  return {
    schema: z.string().regex(pattern, allowed),
    allowed,
    objection: mustBe(allowed),
    print: (value) => value,
  };
}

/** A setting that takes numbers from 0 to 100, separated by spaces. */
export function percentiles(): Kind<readonly number[]> {
  const allowed = 'numbers from 0 to 100, separated by spaces';
  const parse = (list: string): number[] =>
    list === '' ? [] : list.split(' ').map((one) => (/^-?\d*\.?\d+$/.test(one) ? Number(one) : Number.NaN));
  const schema = z
    .string()
    .transform(parse)
    .refine((all) => all.every((one) => one >= 0 && one <= 100), allowed);
  const objection = (list: string): string =>
    parse(list).some(Number.isNaN)
      ? 'Invalid latency-tracking-info-percentiles parameters'
      : 'latency-tracking-info-percentiles parameters should sit between [0.0,100.0]';
  return { schema, allowed, objection, print: (all) => all.join(' ') };
}

/** A setting that takes a consistency level, as a name or a number of replicas. */
export function level(): Kind<string> {
  const allowed = 'one, two, quorum, all or a number of replicas';
  const schema = z
    .string()
    .transform((name) => name.toLowerCase())
    .refine((name) => /^(one|two|quorum|all|[1-9]\d{0,2})$/.test(name), allowed);
  return { schema, allowed, objection: mustBe(allowed), print: (value) => value };
}

/** A setting that takes pairs of a key pattern and a conflict policy. */
export function policyTable(): Kind<readonly PolicyRule[]> {
  return parsed(parseRules, RULES_ALLOWED, (rules) =>
    printWords(rules.flatMap(({ pattern, policy }) => [pattern, policy])),
  );
}

/** A setting that takes the user definitions of `user` lines. */
export function userTable(): Kind<readonly UserLine[]> {
  return parsed(parseUsers, USERS_ALLOWED, printUsers);
}

export function renameTable(): Kind<readonly Rename[]> {
  return parsed(parseRenames, RENAMES_ALLOWED, (renames) => printWords(renames.flat()));
}

/** A setting with a syntax of its own. `parse` returns undefined for an invalid text. */
export function parsed<T>(
  parse: (text: string) => T | undefined,
  allowed: string,
  print: (value: T) => string,
): Kind<T> {
  const schema = z
    .string()
    .transform(parse)
    .refine((value) => value !== undefined, allowed);
  return { schema, allowed, objection: mustBe(allowed), print };
}

/** A setting that takes `host:port` addresses, separated by commas. */
export function addresses(): Kind<readonly string[]> {
  const allowed = 'host:port, separated by commas';
  const schema = z
    .string()
    .transform((list) => (list.trim() === '' ? [] : list.split(',').map((one) => one.trim())))
    .refine(
      (list) => list.every((one) => /^\S+:\d{1,5}$/.test(one) && Number(one.split(':').at(-1)) < 65536),
      allowed,
    );
  return { schema, allowed, objection: mustBe(allowed), print: (value) => value.join(',') };
}
