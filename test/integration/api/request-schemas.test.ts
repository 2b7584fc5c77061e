/** The request schemas of the OpenAPI specification must accept what the server accepts, and nothing else. */
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { openApi30Document, openApiDocument } from '../../../node/rest/openapi/openapi.js';
import { requestSchemas } from '../../../node/rest/openapi/request-schemas.js';
import { RunningApi } from './running-api.js';

const api = new RunningApi();
beforeAll(() => api.start());
afterAll(() => api.stop());

const ajv = new Ajv2020({ strict: false, validateFormats: false });

/** Returns whether the server accepts the form of a request. It may still fail, for example with 412. */
async function isAccepted(target: string, init: RequestInit): Promise<boolean> {
  const response = await api.fetch(target, init);
  await response.arrayBuffer();
  return ![400, 415, 428].includes(response.status);
}

describe('the schema of a request body', () => {
  const key = '{t}a';
  const changes = Object.entries({
    op: ['unknown', undefined],
    key: ['', 'a\0', 'k'.repeat(1_025), 7, undefined],
    value: ['', 7, undefined],
    valueBase64: ['AA==', 'A'],
    contentType: ['', 'text/plain; a=b', 'text'],
    ifMatch: ['*', '3-1', '03-1', undefined],
    ifNoneMatch: ['*'],
    ifAbsent: [true, false],
    ttl: [0, 0.5, 4e8, 'keep', '5', true, undefined],
    by: [1.5, 2 ** 53, undefined],
    min: [-1, '1'],
    delay: [0, -1],
    unknown: [1],
  }).flatMap(([name, values]) => values.map((value) => ({ [name]: value })));
  const variantsOf = (rows: object[]) =>
    rows.flatMap((row) => [{}, ...changes].map((change) => ({ key, ...row, ...change })));
  const put = { op: 'put', value: 'x' };
  const conditions = [
    {},
    { absent: true },
    { exists: false },
    { version: '3-1' },
    { version: '3' },
    { absent: true, exists: true },
  ];

  it.each([
    [
      'Batch',
      '/v1/batch',
      variantsOf([
        { op: 'get' },
        { ...put, ttl: 'keep' },
        { op: 'delete', ifMatch: '*' },
        { op: 'renew', ttl: 5, ifMatch: '*' },
      ]).map((row) => [row]),
    ],
    [
      'Transaction',
      '/v1/txn',
      [
        ...variantsOf([put, { op: 'increment', by: 1 }, { op: 'enqueue', value: 'x' }]).map((row) => ({
          do: [row],
        })),
        ...conditions.map((condition) => ({ if: [{ key, ...condition }], read: [key] })),
        ...[
          {},
          { do: [] },
          { read: [''] },
          { read: [key], unknown: [] },
          { do: [{ op: 'enqueue', key: 'q', value: '' }] },
        ],
      ],
    ],
  ] as const)('agrees with the server for %s', async (name, target, bodies) => {
    const isValid = ajv.compile(requestSchemas[name]);
    const disagreements: string[] = [];
    for (const body of bodies.map((each) => JSON.stringify(each)))
      if (isValid(JSON.parse(body)) !== (await isAccepted(target, { method: 'POST', body })))
        disagreements.push(body);
    expect(disagreements).toEqual([]);
  });
});

describe('the schema of a parameter', () => {
  interface Parameter {
    name: string;
    in: string;
    schema: { type: string; items?: object };
  }
  type PathItem = Record<string, { parameters?: Parameter[] } | undefined> & { parameters?: Parameter[] };

  const probes = [
    '',
    '0',
    '-1',
    '0.0',
    '4e8',
    '400000000',
    '9007199254740992',
    'x',
    'a\0',
    'k'.repeat(250),
    'k'.repeat(1_025),
    '3-1',
    '"3-1"',
    '*',
    'é',
  ];
  const anyVersion = { 'If-Match': '*' };

  /** Each line is a valid request, and names the parameters to vary. */
  it.each<[string, string, string[], Record<string, string>?]>([
    ['GET', '/v1/kv?key=a', ['key', 'minVersion', 'version', 'wait', 'If-Match', 'If-None-Match']],
    ['PUT', '/v1/kv?key=a', ['key', 'ttl', 'Idempotency-Key']],
    ['POST', '/v1/kv?key=n&increment=1', ['increment', 'min', 'max', 'ttl']],
    ['POST', '/v1/kv?key=a&renew=1', ['renew'], anyVersion],
    ['GET', '/v1/keys', ['prefix', 'start', 'end', 'after', 'limit', 'delimiter']],
    ['GET', '/v1/export', ['prefix', 'after', 'limit']],
    ['GET', '/v1/history?key=a', ['key', 'after', 'limit']],
    ['POST', '/v1/batch', ['Idempotency-Key']],
    ['POST', '/v1/claim?prefix={q}', ['prefix', 'ttl']],
  ])('allows no value that %s %s rejects', async (method, target, names, fixedHeaders = {}) => {
    const item = (openApiDocument.paths as Record<string, PathItem>)[target.split('?')[0] ?? ''];
    const declared = [...(item?.parameters ?? []), ...(item?.[method.toLowerCase()]?.parameters ?? [])];
    const rejected: string[] = [];
    for (const { name, in: place, schema } of declared.filter((each) => names.includes(each.name))) {
      const isValid = ajv.compile(schema);
      for (const probe of probes) {
        const value = schema.type === 'string' ? probe : Number(probe);
        if (!isValid(value)) continue;
        const url = new URL(target, 'http://localhost');
        const headers = { ...fixedHeaders, ...(place === 'header' ? { [name]: probe } : {}) };
        if (place === 'query') url.searchParams.set(name, String(value));
        const body = target === '/v1/batch' ? '[]' : null;
        if (!(await isAccepted(url.pathname + url.search, { method, headers, body })))
          rejected.push(`${name}=${probe.slice(0, 20)}`);
      }
    }
    expect(declared.map(({ name }) => name)).toEqual(expect.arrayContaining(names));
    expect(rejected).toEqual([]);
  });
});

it('the OpenAPI 3.0 specification uses no schema keyword that exists only in OpenAPI 3.1', () => {
  expect(JSON.stringify(openApi30Document)).not.toMatch(/"(then|propertyNames)":|"exclusiveMinimum":\d/);
});

it.each(['malformed-header', 'too-many-partitions', 'overloaded', 'rate-limited', 'policy-not-loaded'])(
  'the specification lists %s for transactions, although other errors have the same status',
  (code) => {
    const paths: Record<string, object> = openApiDocument.paths;
    expect(JSON.stringify(paths['/v1/txn'])).toContain(`(\`${code}\`)`);
  },
);
