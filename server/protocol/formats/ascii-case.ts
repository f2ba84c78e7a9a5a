/** Lowercases only ASCII letters, because other bytes may be parts of UTF-8 characters. */
export function lowerCaseAsciiOnly(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
