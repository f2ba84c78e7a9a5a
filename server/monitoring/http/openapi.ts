import { VERSION } from '../../version.js';

const key = {
  name: 'key',
  in: 'path',
  required: true,
  schema: { type: 'string' },
  description: 'Any bytes, percent-encoded.',
};
const consistency = {
  name: 'consistency',
  in: 'query',
  schema: { type: 'string', enum: ['one', 'quorum', 'all', 'serial'] },
  description: 'How many replicas have to take part; serial is linearizable.',
};
const header = (name: string, description: string): object => ({
  ...{ name, in: 'header', schema: { type: 'string' }, description },
});
const text = { type: 'string' };
const state = { key: text, version: text, timestamp: { type: 'integer', description: 'Unix ms' } };
const answer = (description: string, properties?: object): object => ({
  description,
  ...(properties && { content: { 'application/json': { schema: { type: 'object', properties } } } }),
});
const failure = { error: text, message: text };
const FAILURES = {
  400: answer('The request makes no sense.', failure),
  401: answer('The password is missing or wrong.', failure),
  403: answer(
    'The user lacks the right. Or Host or Origin names another site, and there is no password.',
    failure,
  ),
  503: answer(
    'Too few replicas answered, or the node cannot serve; the message says whether a write may have been applied.',
    failure,
  ),
};
const WRONG_TYPE = { 409: answer('The key holds something else than a string.', failure) };
const raw = { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } };

/** What `/openapi.json` answers (https://spec.openapis.org/oas/v3.1.0). */
export const openApi = {
  openapi: '3.1.0',
  info: { title: 'RingKV', version: VERSION },
  components: {
    securitySchemes: { basic: { type: 'http', scheme: 'basic' }, bearer: { type: 'http', scheme: 'bearer' } },
  },
  security: [{}, { basic: [] }, { bearer: [] }],
  paths: {
    '/kv/{key}': {
      parameters: [key],
      get: {
        summary: 'Get a value',
        parameters: [
          consistency,
          {
            name: 'siblings',
            in: 'query',
            schema: { type: 'string', enum: ['1'] },
            description: 'Show all concurrent versions.',
          },
          header('If-Match', 'Only if this is the present version.'),
          header('If-None-Match', 'The ETag that is known: 304 if it is still the same.'),
        ],
        responses: {
          200: answer('The value, in base64, or its bytes if these were asked for.', {
            ...state,
            value: text,
          }),
          304: answer('Nobody has written the key since.'),
          404: answer('There is no such key.', failure),
          412: answer('The key is in another state.', failure),
          ...WRONG_TYPE,
          ...FAILURES,
        },
      },
      put: {
        summary: 'Set a value',
        parameters: [
          consistency,
          { name: 'ttl_seconds', in: 'query', schema: { type: 'number' }, description: 'With raw bytes.' },
          header('If-Match', 'Only if this is the present version.'),
          header('If-None-Match', '*: only if there is no such key.'),
        ],
        requestBody: {
          required: true,
          content: {
            'application/json': {
              schema: {
                type: 'object',
                required: ['value'],
                properties: {
                  value: { type: 'string', format: 'byte' },
                  ttl_seconds: { type: 'number' },
                  consistency: consistency.schema,
                  if_version: { type: ['string', 'null'] },
                },
              },
            },
            ...raw,
          },
        },
        responses: {
          200: answer('It is written.', state),
          412: answer('The key is in another state.', failure),
          413: answer('The value is longer than proto-max-bulk-len.', failure),
          ...FAILURES,
        },
      },
      delete: {
        summary: 'Delete a key',
        parameters: [consistency, header('If-Match', 'Only if this is the present version.')],
        responses: {
          204: answer('There is no such key any more.'),
          ...WRONG_TYPE,
          412: answer('The key is in another state.', failure),
          ...FAILURES,
        },
      },
    },
    '/health': { get: { summary: 'Whether the process is alive', responses: { 200: answer('It is.') } } },
    '/ready': {
      get: {
        summary: 'Whether clients may be sent here',
        responses: { 200: answer('They may.'), 503: answer('Why not, as text.') },
      },
    },
    '/cluster': {
      get: {
        summary: 'The whole cluster at a glance: its ring, its members, what they do, what is to be done',
        responses: {
          200: answer('As docs/http.md says.', { state: text, advice: { type: 'array' } }),
          ...FAILURES,
        },
      },
    },
    '/metrics': {
      get: { summary: 'Figures for Prometheus', responses: { 200: answer('In its text format.') } },
    },
  },
} as const;
