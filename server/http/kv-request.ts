import type { HttpBindings } from '@hono/node-server';
import type { Context, MiddlewareHandler } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { refuse } from './answer.js';
import type { Visitor } from './visitors.js';

export interface HttpEnv {
  /** `rawKey`: as it was in the path, percent-encoded. */
  Bindings: HttpBindings & { readonly incoming: { readonly rawKey?: string } };
  Variables: { visitor: Visitor; mostBytes: number };
}
export type KeyRequest = Context<HttpEnv>;

export const RAW = 'application/octet-stream';
/** What JSON may add to a value in base64. */
const JSON_OVERHEAD = 4096;
const LEVELS = /^(one|quorum|all|serial|\d{1,2})$/i;

/** What PUT is asked to do, whether by JSON or by the query. */
export interface Put {
  readonly value: Buffer;
  readonly ttlSeconds: number | undefined;
  readonly level: string | undefined;
  /** Only if this is the present version; null: only if there is none. */
  readonly ifVersion: string | null | undefined;
}

/** Refuses a body that is too long for a value of `mostBytes` as soon as that is known. */
export function limitedBody(mostBytes: () => number): MiddlewareHandler<HttpEnv> {
  return (c, next) => {
    const most = mostBytes();
    c.set('mostBytes', most);
    const maxSize = isRaw(c) ? most : Math.ceil((most * 4) / 3) + JSON_OVERHEAD;
    const length = c.req.header('content-length');
    if (Number(length) > maxSize) tooLong(c);
    if (c.req.header('expect') !== undefined) c.env.outgoing.writeContinue();
    // Counting takes a stream, which costs more than all the rest of a request.
    return length === undefined ? bodyLimit({ maxSize, onError: tooLong })(c, next) : next();
  };
}

function tooLong(c: KeyRequest): never {
  return refuse(413, 'too_long', `a value may have ${c.var.mostBytes} bytes (proto-max-bulk-len)`);
}

const isRaw = ({ req }: KeyRequest): boolean =>
  req.header('content-type')?.toLowerCase().startsWith(RAW) === true;

export async function putOf(c: KeyRequest): Promise<Put> {
  const body = Buffer.from(await c.req.arrayBuffer());
  const fields = isRaw(c) ? undefined : fieldsOf(body);
  const { ttl_seconds, consistency, if_version } = fields ?? {};
  const value = fields === undefined ? body : bytesOf(fields['value']);
  if (value.length > c.var.mostBytes) tooLong(c);
  if (if_version !== undefined && if_version !== null && typeof if_version !== 'string')
    bad('"if_version" has to be a version that an answer has told, or null for none');
  const ttl = c.req.query('ttl_seconds');
  return {
    value,
    ttlSeconds: secondsOf(ttl_seconds ?? (ttl === undefined ? undefined : Number(ttl))),
    level: levelOf(consistency ?? c.req.query('consistency')),
    ifVersion: if_version,
  };
}

function fieldsOf(body: Buffer): Record<string, unknown> {
  try {
    const value = JSON.parse(body.toString());
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value;
  } catch {}
  return bad(
    `the body has to be JSON, such as {"value": "aGVsbG8="}, or any bytes with Content-Type: ${RAW}`,
  );
}

function bytesOf(value: unknown): Buffer {
  const digits = typeof value === 'string' ? /^([\w+/-]*)={0,2}$/.exec(value)?.[1] : undefined;
  // One digit is less than a byte.
  if (digits !== undefined && digits.length % 4 !== 1) return Buffer.from(digits, 'base64');
  return bad(`"value" has to be a string in base64; send raw bytes as ${RAW}`);
}

function secondsOf(value: unknown): number | undefined {
  if (value === undefined) return undefined;
  if (typeof value === 'number' && value > 0 && value <= Number.MAX_SAFE_INTEGER / 1000) return value;
  return bad('ttl_seconds has to be a number above 0');
}

export function levelOf(value: unknown): string | undefined {
  if (value === undefined) return undefined;
  if (typeof value !== 'object' && LEVELS.test(String(value))) return String(value).toLowerCase();
  return bad('consistency has to be one, quorum, all, serial, or a number of replicas');
}

/** The bytes of the key in the path. */
export function keyOf({ env }: KeyRequest): Buffer {
  const { rawKey = '' } = env.incoming;
  if (/%(?![0-9a-fA-F]{2})/.test(rawKey))
    bad('a % in the path has to be written as %25, and any byte as % and two hex digits');
  if (rawKey === '') bad('the path needs a key: /kv/{key}');
  const bytes = rawKey.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return Buffer.from(bytes, 'latin1');
}

/** The versions that a header names, or `*`; undefined: there is no such header. Proxies that compress make tags weak. */
export function tagsOf({ req }: KeyRequest, name: 'if-match' | 'if-none-match'): string[] | undefined {
  const tags = req.header(name);
  if (tags === undefined) return undefined;
  return tags.includes('"') ? [...tags.matchAll(/"([^"]*)"/g)].map(([, tag]) => tag) : [tags];
}

function bad(message: string): never {
  return refuse(400, 'bad_request', message);
}
