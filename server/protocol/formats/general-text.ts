/** Formats a number like C's `%.<digits>g`, which Lua and its libraries use. */
export function generalText(value: number, digits: number): string {
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  const [mantissa, power] = rounded(value, digits).split('e');
  const exponent = Number(power);
  if (exponent >= -4 && exponent < digits)
    return withoutZeros(Number(`${mantissa}e${power}`).toFixed(digits - 1 - exponent));
  const places = String(Math.abs(exponent)).padStart(2, '0');
  return `${withoutZeros(mantissa)}e${exponent < 0 ? '-' : '+'}${places}`;
}

/**
 * Rounds to `digits` significant digits, in exponential notation. Exact ties round to even as in C, whereas
 * JavaScript would round them up.
 */
function rounded(value: number, digits: number): string {
  const [shortest, power] = value.toExponential().split('e');
  const isMiddle = shortest.endsWith('5') && shortest.replace(/\D/g, '').length === digits + 1;
  if (!isMiddle || Number(shortest.at(-2)) % 2 === 1) return value.toExponential(digits - 1);
  const isExact = /^50*$/.test(
    value
      .toExponential(100)
      .split('e')[0]
      .slice(shortest.length - 1),
  );
  return isExact ? `${shortest.slice(0, -1)}e${power}` : value.toExponential(digits - 1);
}

function withoutZeros(text: string): string {
  return text.includes('.') ? text.replace(/\.?0+$/, '') : text;
}
