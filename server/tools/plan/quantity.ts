/** The prefixes of sizes, by power of 1,024. In counts, by contrast, `k` means 1,000. */
const SIZES = ['', 'k', 'm', 'g', 't', 'p'];
const COUNTS: Readonly<Record<string, number>> = { '': 1, k: 1e3, m: 1e6, g: 1e9, b: 1e9, bn: 1e9, t: 1e12 };
const NUMBER = /^(\d[\d,_ ]*(?:\.\d+)?|\.\d+)\s*([a-z%/ ]*)$/i;

/** Parses a quantity that a user typed. Returns undefined unless it is a number with a suitable unit. */
type Reading = (text: string) => number | undefined;

/** Parses a size such as `10TB`, `1 KB`, `512` or `1.5 GiB` into bytes. */
export const sizeOf: Reading = (text) =>
  read(text, (unit) => {
    const power = SIZES.indexOf(/^([kmgtp]?)(i?b)?$/.exec(unit)?.[1] ?? 'none');
    return power < 0 ? undefined : 1024 ** power;
  });

/** Parses a count such as `100k`, `1M`, `1,000,000` or `2 billion`. */
export const countOf: Reading = (text) =>
  read(text, (unit) => COUNTS[unit.replace(/ ?(\/s|a second)$/, '').replace(/illion$/, '')]);

/** Parses a percentage into a fraction: both `5%` and `5` give 0.05. */
export const shareOf: Reading = (text) => read(text, (unit) => (['', '%'].includes(unit) ? 0.01 : undefined));

/** Parses a bit rate such as `10Gbit` or `10 Gbit/s` into bytes per second. */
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
