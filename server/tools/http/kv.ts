import { isVersionText } from '../../commands/index.js';
import { Errors } from '../../protocol/resp/index.js';
import { answer, errorAnswer, json, refuse, sound } from './answer.js';
import type { InnerClient, Reply } from './inner-client.js';
import { bad } from './kv-options.js';
import {
  deleteOf,
  getOf,
  isRaw,
  type KeyRequest,
  keyOf,
  type Put,
  putOf,
  RAW,
  tagOf,
  tagsOf,
  versionIn,
} from './kv-request.js';

/** Returns the time of a hybrid clock reading, in Unix ms. */
type TimeOf = (reading: number) => number;

type Command = readonly (string | Buffer)[];

/**
 * The versions listed in If-Match (`oneOf`) and If-None-Match (`noneOf`). Each is undefined if its header is
 * absent.
 */
interface Conditions {
  readonly oneOf: readonly string[] | undefined;
  readonly noneOf: readonly string[] | undefined;
}

/** These headers let a cache store a value, but make it revalidate the value on each use. */
const CACHING = { 'cache-control': 'no-cache', vary: 'accept' };

/** Answers a GET with the key's value, and an ETag made from its version. */
export async function getKey(c: KeyRequest, timeOf: TimeOf): Promise<Response> {
  const key = keyOf(c);
  const { level, siblings } = getOf(c);
  const oneOf = tagsOf(c, 'if-match')?.map(versionIn);
  if (siblings && oneOf !== undefined)
    bad('If-Match cannot be used with siblings=1, whose answer has no ETag');
  need(c, level, [siblings ? 'KV.SIBLINGS' : 'GET', key]);
  const client = await c.var.visitor.clientAt(level);
  if (siblings) return getSiblings(client, key);
  const [value, , version] = sound(await client.command('KV.GET', key)) as readonly (Buffer | null)[];
  if (value === null) return json(404, { error: 'key_not_found' });
  const found = versionOf(version, timeOf);
  if (oneOf !== undefined && !names(oneOf, found.version)) changed();
  const wantsBytes = c.req.header('accept')?.includes(RAW) === true;
  const tag = tagOf(found.version, wantsBytes);
  const headers = { etag: `"${tag}"`, ...CACHING };
  if (names(tagsOf(c, 'if-none-match') ?? [], tag)) return c.body(null, 304, headers);
  if (wantsBytes) return answer(200, RAW, value, headers);
  return json(200, { key: key.toString(), value: value.toString('base64'), ...found }, headers);
}

/** Answers with all concurrent versions of the key, newest first. */
async function getSiblings(client: InnerClient, key: Buffer): Promise<Response> {
  const reply = sound(await client.command('KV.SIBLINGS', key)) as readonly [Buffer, readonly Reply[]];
  const [context, versions] = reply;
  if (versions.length === 0) return json(404, { error: 'key_not_found' });
  // A collection gets WRONGTYPE, as it does from a GET without `siblings`.
  if ((versions as readonly [Reply][]).some(([value]) => Array.isArray(value)))
    return errorAnswer(Errors.wrongType);
  return json(200, {
    key: key.toString(),
    context: context.toString(),
    siblings: (versions as readonly [Buffer | null, Buffer, Buffer, number][]).map(
      ([value, dot, , timestamp]) => ({
        value: Buffer.isBuffer(value) ? value.toString('base64') : null,
        version: dot.toString(),
        timestamp,
      }),
    ),
  });
}

export async function putKey(c: KeyRequest, timeOf: TimeOf): Promise<Response> {
  const key = keyOf(c);
  const asked = await putOf(c);
  const conditions = conditionsOf(c);
  const inCommand =
    conditions !== undefined && asked.ifVersion === undefined ? asVersion(conditions) : undefined;
  const ifVersion = inCommand === undefined ? asked.ifVersion : inCommand;
  // A conditional write runs at SERIAL, because only a majority can decide whether the version is unchanged.
  const isConditional = conditions !== undefined || ifVersion !== undefined;
  const write = writeCommand(key, { ...asked, ifVersion });
  const isWatched = conditions !== undefined && inCommand === undefined;
  need(c, asked.level, write.with(write[0] === 'CAS' ? 4 : 2, ''), ...(isWatched ? [['GET', key]] : []));
  const client = await c.var.visitor.clientAt(isConditional ? 'serial' : asked.level);
  if (isWatched) await watch(client, key, conditions);
  // Write and read in one transaction, so that the response has the version of this write.
  const [done, now] = await together(client, write, ['KV.GET', key]);
  const outcome = sound(done);
  if (outcome === null || outcome === 0) changed();
  const found = versionOf((sound(now) as readonly (Buffer | null)[])[2], timeOf);
  return json(200, { key: key.toString(), ...found }, { etag: `"${tagOf(found.version, isRaw(c))}"` });
}

function writeCommand(key: Buffer, { value, ttlSeconds, ifVersion }: Put): Command {
  const expiry = ttlSeconds === undefined ? [] : ['PX', String(Math.round(ttlSeconds * 1000))];
  if (typeof ifVersion === 'string' && ifVersion !== '*')
    return ['CAS', key, 'VERSION', ifVersion, value, ...expiry];
  const condition = ifVersion === undefined ? [] : [ifVersion === null ? 'NX' : 'XX'];
  return ['SET', key, value, ...condition, ...expiry];
}

export async function deleteKey(c: KeyRequest): Promise<Response> {
  const key = keyOf(c);
  const conditions = conditionsOf(c);
  const { level } = await deleteOf(c);
  need(c, level, ['DEL', key], ...(conditions ? [['GET', key]] : []));
  const client = await c.var.visitor.clientAt(conditions ? 'serial' : level);
  if (conditions === undefined) sound(await client.command('DEL', key));
  else {
    await watch(client, key, conditions);
    await together(client, ['DEL', key]);
  }
  return c.body(null, 204);
}

/**
 * Throws unless the user may run these commands. A request that names a level also needs permission for
 * KV.CONSISTENCY.
 */
function need(c: KeyRequest, level: string | undefined, ...commands: readonly Command[]): void {
  c.var.visitor.need(...commands, ...((level ?? 'default') === 'default' ? [] : [['KV.CONSISTENCY']]));
}

function conditionsOf(c: KeyRequest): Conditions | undefined {
  const [oneOf, noneOf] = [tagsOf(c, 'if-match')?.map(versionIn), tagsOf(c, 'if-none-match')?.map(versionIn)];
  return (oneOf ?? noneOf) && { oneOf, noneOf };
}

function names(tags: readonly string[], tag: string): boolean {
  return tags.includes('*') || tags.includes(tag);
}

/**
 * Converts the conditions into an `ifVersion` that a single SET or CAS can check. Returns undefined if they
 * cannot be expressed that way.
 */
function asVersion({ oneOf, noneOf }: Conditions): Put['ifVersion'] {
  if (oneOf === undefined) return noneOf?.includes('*') ? null : undefined;
  if (noneOf !== undefined || oneOf.length !== 1) return undefined;
  return oneOf[0] === '*' || isVersionText(oneOf[0]) ? oneOf[0] : undefined;
}

/**
 * Watches the key, and fails the request with 412 unless the conditions hold. The client's next transaction
 * then runs only if the key is unchanged.
 */
async function watch(client: InnerClient, key: Buffer, { oneOf, noneOf }: Conditions): Promise<void> {
  sound(await client.command('WATCH', key));
  try {
    const [, , version] = sound(await client.command('KV.GET', key)) as readonly (Buffer | null)[];
    const isIn = (tags: readonly string[]): boolean => version !== null && names(tags, version.toString());
    if ((oneOf !== undefined && !isIn(oneOf)) || isIn(noneOf ?? [])) changed();
  } catch (error) {
    await client.command('UNWATCH');
    throw error;
  }
}

/**
 * Runs commands as one transaction, and returns their replies. Fails the request with 412 if a watched key
 * has changed.
 */
async function together(client: InnerClient, ...commands: readonly Command[]): Promise<readonly Reply[]> {
  // Wait for MULTI to succeed. It may be renamed, and the commands would then run outside a transaction.
  sound(await client.command('MULTI'));
  const all = [...commands, ['EXEC']].map((argv) => client.command(...argv));
  return ((await Promise.all(all)).map(sound).at(-1) as readonly Reply[] | null) ?? changed();
}

function changed(): never {
  return refuse(
    412,
    'version_mismatch',
    'the current version of the key does not meet the condition of the request',
  );
}

/**
 * Returns the version text from KV.GET, and its time in Unix ms. If it lists concurrent versions, the time is
 * that of the first, which is the newest.
 */
function versionOf(version: Buffer | null, timeOf: TimeOf): { version: string; timestamp: number } {
  const name = version?.toString() ?? '';
  const hlc = Number(/:(\d+)/.exec(name)?.[1]);
  return { version: name, timestamp: timeOf(hlc) };
}
