import { refuse } from './answer.js';

/** HEAD counts as GET. */
export type Method = 'GET' | 'PUT' | 'DELETE';
type Place = 'query' | 'body';

interface Option {
  /**
   * Names that mean it, in lower case and without `-` and `_`: those of Redis, of other stores, and slips.
   */
  readonly like: RegExp;
  /** What to write instead. */
  readonly advice: string;
}

/** The names that have an effect. */
const TAKEN: Readonly<Record<Method, Readonly<Record<Place, readonly string[]>>>> = {
  GET: { query: ['consistency', 'siblings'], body: [] },
  PUT: { query: ['consistency', 'ttl_seconds'], body: ['value', 'consistency', 'ttl_seconds', 'if_version'] },
  DELETE: { query: ['consistency'], body: [] },
};

const OPTIONS: readonly Option[] = [
  {
    like: /ttl|expir|second|maxage|lifetime|timetolive|^(p?ex|px)(at)?$/,
    advice: 'set an expiry with ttl_seconds, in the query or the JSON body of a PUT',
  },
  {
    like: /^consi|quorum|serial|lineari[sz]|^(level|cl|r|w)$/,
    advice: 'set the level with consistency, in the query or in the JSON body of a PUT',
  },
  {
    like: /^(if|prev)|version|etag|^(cas|nx|xx)$/,
    advice:
      'set a condition with the header If-Match or If-None-Match, or if_version in the JSON body of a PUT',
  },
  { like: /^sibl/, advice: 'to see all versions, put siblings=1 in the query of a GET' },
  { like: /^db|^database|^select$/, advice: '/kv serves database 0 only; use a Redis client for the others' },
  {
    like: /^(val|value|data)$/,
    advice: 'send the value as "value" in the JSON body of a PUT, or as its raw body',
  },
  {
    like: /^(raw|format|encoding)$/,
    advice: 'for raw bytes, put application/octet-stream in Accept or Content-Type',
  },
  {
    like: /^(dry(run)?|recurs(e|ive)|prefix)$/,
    advice: 'there are no dry runs, and each request acts on exactly one key',
  },
];

/**
 * Values with which such names ask for nothing else than is done. A long number in `r` is a random one,
 * against caches.
 */
const IDLE: ReadonlyMap<string, RegExp> = new Map([
  ['db', /^0$/],
  ['format', /^json$/],
  ['encoding', /^base64$/],
  ['r', /^[\d.]{4,}$/],
]);

/** What GET has told beside the value. A program may send all of it back with another value. */
const TOLD = ['key', 'version', 'timestamp'];

/**
 * Refuses an option that would have no effect: the request would do something else than it says. Names that
 * look like no option are ignored.
 */
export function checkOptions(method: Method, place: Place, given: Readonly<Record<string, unknown>>): void {
  const taken = TAKEN[method][place];
  const told = place === 'body' && TOLD.every((name) => name in given) ? TOLD : ['key'];
  for (const [name, value] of Object.entries(given)) {
    if (taken.includes(name) || name.startsWith('_') || (place === 'body' && told.includes(name))) continue;
    if (typeof value !== 'object' && IDLE.get(name)?.test(String(value))) continue;
    const plain = name.toLowerCase().replace(/[-_]/g, '');
    const meant = OPTIONS.find(({ like }) => like.test(plain));
    if (meant !== undefined)
      bad(`${JSON.stringify(name)} is not an option in the ${place} of a ${method}: ${meant.advice}`);
  }
}

export function bad(message: string): never {
  return refuse(400, 'bad_request', message);
}
