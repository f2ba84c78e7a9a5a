/** V8 finds a text of up to this length in linear time. */
const SHORT_NEEDLE = 250;

/** A long needle is found after Knuth, Morris and Pratt, because `includes` may take quadratic time. */
export function containsText(text: string, needle: string): boolean {
  if (needle.length <= SHORT_NEEDLE || needle.length > text.length) return text.includes(needle);
  const borders = new Int32Array(needle.length);
  const extended = (length: number, char: string): number => {
    let matched = length;
    while (matched > 0 && needle[matched] !== char) matched = borders[matched - 1];
    return needle[matched] === char ? matched + 1 : 0;
  };
  for (let at = 1; at < needle.length; at++) borders[at] = extended(borders[at - 1], needle[at]);
  let matched = 0;
  for (let at = 0; at < text.length && matched < needle.length; at++) matched = extended(matched, text[at]);
  return matched === needle.length;
}
