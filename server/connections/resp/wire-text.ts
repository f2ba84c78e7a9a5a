/** Text as commands carry it: one character for each byte of its UTF-8. */
export function toWire(text: string): string {
  return Buffer.from(text, 'utf8').toString('latin1');
}

/** The text whose bytes a command has brought; undefined when they are not UTF-8. */
export function fromWire(bytes: string): string | undefined {
  const text = Buffer.from(bytes, 'latin1').toString('utf8');
  return toWire(text) === bytes ? text : undefined;
}
