/** As in the rest of RingKV a KB is 1,024 bytes, and k is 1,000 of anything else. */
const SIZES = ['', 'k', 'm', 'g', 't', 'p'];
const COUNTS: Readonly<Record<string, number>> = { '': 1, k: 1e3, m: 1e6, g: 1e9, b: 1e9, bn: 1e9, t: 1e12 };
const NUMBER = /^(\d[\d,_ ]*(?:\.\d+)?|\.\d+)\s*([a-z%/ ]*)$/i;

/** What somebody typed; undefined: it is no number with such a unit. */
type Reading = (text: string) => number | undefined;

/** `10TB`, `1 KB`, `512`, `1.5 GiB`. */
export const sizeOf: Reading = (text) =>
  read(text, (unit) => {
    const power = SIZES.indexOf(/^([kmgtp]?)(i?b)?$/.exec(unit)?.[1] ?? 'none');
    return power < 0 ? undefined : 1024 ** power;
  });

/** `100k`, `1M`, `1,000,000`, `2 billion`. */
export const countOf: Reading = (text) =>
  read(text, (unit) => COUNTS[unit.replace(/ ?(\/s|a second)$/, '').replace(/illion$/, '')]);

/** `5%` or `5`: 0.05. */
export const shareOf: Reading = (text) => read(text, (unit) => (['', '%'].includes(unit) ? 0.01 : undefined));

/** `10Gbit`, `10 Gbit/s`: bytes a second. */
export const rateOf: Reading = (text) =>
  read(text, (unit) => {
    const [, prefix] = /^([kmgt])(?:bit)(?:\/s)?$/.exec(unit) ?? [];
    return prefix === undefined ? undefined : COUNTS[prefix] / 8;
  });

function read(text: string, factorOf: (unit: string) => number | undefined): number | undefined {
  const [, digits, unit] = NUMBER.exec(text.trim()) ?? [];
  if (digits === undefined) return undefined;
  const factor = factorOf(unit.trim().toLowerCase());
  return factor === undefined ? undefined : Number(digits.replace(/[,_ ]/g, '')) * factor;
}
