import { crc64, packedString, stringAt } from '../transfer/rdb/index.js';

/** What stands before a library in an RDB file. */
const LIBRARY = 0xf5;
/** Of the RDB format: the first with libraries. */
const VERSION = 10;
const CHECKSUM_BYTES = 8;
const FOOTER_BYTES = 2 + CHECKSUM_BYTES;

/** FUNCTION DUMP, for our RESTORE or Redis's. */
export function dumpLibraries(codes: Iterable<string>): string {
  const parts = [...codes].flatMap((code) => [Buffer.from([LIBRARY]), ...packedString(code)]);
  const body = Buffer.concat([...parts, Buffer.from([VERSION, 0])]);
  return Buffer.concat([body, crc64(body)]).toString('latin1');
}

/** The libraries' code, or an error line. */
export function librariesOf(dump: string, maxBytes: number): readonly string[] | string {
  const bytes = Buffer.from(dump, 'latin1');
  const end = bytes.length - CHECKSUM_BYTES;
  if (bytes.length < FOOTER_BYTES || !crc64(bytes.subarray(0, end)).equals(bytes.subarray(end)))
    return 'ERR DUMP payload version or checksum are wrong';
  const body = bytes.subarray(0, end - 2);
  const codes: string[] = [];
  for (let at = 0; at < body.length; ) {
    if (body[at] !== LIBRARY) return 'ERR given type is not a function';
    const found = stringAt(body, at + 1, maxBytes);
    if (found === undefined || found === 'too long') return 'ERR failed loading the given functions payload';
    codes.push(found.text);
    at = found.end;
  }
  return codes;
}
