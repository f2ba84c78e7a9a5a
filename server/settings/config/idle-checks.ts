import { isIP } from 'node:net';
import { fail, NOT_INTEGER, oneOf, UNITS, within } from './kinds.js';

/**
 * Validates a setting's value as Redis does, and returns it in Redis's canonical form. Throws with Redis's
 * message if it is invalid.
 */
export type Check = (text: string) => string;

export const INT = 2n ** 31n - 1n;
export const LONG = 2n ** 63n - 1n;
export const UNSIGNED_LONG = 2n ** 64n - 1n;

const WHOLE_NUMBER = /^(0|-?[1-9]\d{0,18})$/;

export function count(min: number | bigint, max: number | bigint): Check {
  return (text) => {
    if (!WHOLE_NUMBER.test(text) || BigInt(text) > LONG || BigInt(text) < -LONG - 1n) fail(NOT_INTEGER);
    return String(within(BigInt(text), min, max));
  };
}

export function size(min: number, max: bigint, objection = 'argument must be a memory value'): Check {
  return (text) => {
    const [, digits, unit] = /^(\d{0,100})([kmg]?b?)$/.exec(text.toLowerCase()) ?? fail(objection);
    const bytes = BigInt(digits) * BigInt(UNITS[unit]);
    return String(within(bytes < UNSIGNED_LONG ? bytes : UNSIGNED_LONG, min, max));
  };
}

export const sizeOrPercent: Check = (text) => {
  if (!/^(0|[1-9]\d{0,17})%$/.test(text))
    return size(0, UNSIGNED_LONG, 'argument must be a memory or percent value')(text);
  if (Number.parseInt(text, 10) > 100) fail('percentage argument must be less or equal to 100');
  return text === '0%' ? '0' : text;
};

export const anyText: Check = (text) => text;

/** Returns a check that accepts one or more of these names, separated by spaces. */
export function choices(...names: readonly string[]): Check {
  const { parse } = oneOf(...names);
  return (text) => text.split(' ').map(parse).join(' ');
}

export const shutdownFlags: Check = (text) => {
  const flags = choices('default', 'save', 'nosave', 'now', 'force')(text);
  return /\bsave/.test(flags) && /nosave/.test(flags)
    ? fail("shutdown options SAVE and NOSAVE can't be used simultaneously")
    : flags;
};

/** Checks the `save` setting, which consists of pairs of seconds and numbers of changes. */
export const savePoints: Check = (text) =>
  /^([1-9]\d* \d+( (?=.)|$))*$/.test(text) ? text : fail('Invalid save parameters');

export const oomScores: Check = (text) => {
  const scores = text.split(' ');
  if (scores.length !== 3) fail('wrong number of arguments');
  if (!scores.every((score) => /^-?\d+$/.test(score) && Math.abs(Number(score)) <= 2000))
    fail('Invalid oom-score-adj-values, elements must be between -2000 and 2000.');
  return text;
};

export const hostName: Check = (text) =>
  /^[a-z\d.-]*$/i.test(text)
    ? text
    : fail('Hostnames may only contain alphanumeric characters, hyphens or dots');

export const hostOrAddress: Check = (text) => (isIP(text) === 0 ? hostName(text) : text);

export const nodeName: Check = (text) =>
  /[ !#$%&()*+,:;<>?@[\]^{|}~]/.test(text)
    ? fail('Announced human node name contained invalid character')
    : text;
