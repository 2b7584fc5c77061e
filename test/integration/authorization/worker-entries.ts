/**
 * The worker's authorization matrix: requests, the permissions that each requires, and its status when it is
 * permitted. The permissions follow `docs/how-to/authentication.md` and are not derived from the code under
 * test.
 */
import type { HttpRequest, Permission } from './secured-api.js';

export interface Entry extends HttpRequest {
  /** `public`: no token is required. `all`: requires access to keys outside the callers' prefixes. */
  requires: readonly Permission[] | 'public' | 'all';
  status: number;
}

type Row = [line: string, status: number, more?: Pick<HttpRequest, 'headers' | 'body'>];

function requiring(requires: Entry['requires'], rows: Row[]): Entry[] {
  return rows.map(([line, status, more]) => {
    const [method = '', target = ''] = line.split(' ');
    return { method, target, status, requires, ...more };
  });
}

const [text, number, absent, queue] = ['{t}a/text', '{t}a/number', '{t}a/absent', '{t}a/q/'];
const other = '{t}b/other';
const kv = (key: string) => `/v1/kv?key=${key}`;
const body = '5';
const value = { value: body };
const ifMatch = (tag: string) => ({ headers: { 'If-Match': tag } });
const ifNoneMatch = (tag: string) => ({ headers: { 'If-None-Match': tag } });
const [current, stale] = [ifMatch('"3-1"'), ifMatch('"2-9"')];

const batch = (...items: object[]): Row => ['POST /v1/batch', 200, { body: JSON.stringify(items) }];
const txn = (status: number, parts: object): Row => ['POST /v1/txn', status, { body: JSON.stringify(parts) }];
const importing = (query: string, row: object): Row[] =>
  ['PUT', 'POST'].map((method) => [
    `${method} /v1/import?partial=true${query}`,
    200,
    { body: JSON.stringify(row) },
  ]);
const get = (...targets: string[]) => targets.map((target): Row => [`GET ${target}`, 200]);

const reads = ['GET', 'HEAD'].flatMap((method): Row[] => [
  ...['', '&consistency=eventual', '&minVersion=3-1', '&wait=1', '&includeTtl=true', '&version=3-1'].map(
    (query): Row => [`${method} ${kv(text)}${query}`, 200],
  ),
  [`${method} ${kv(text)}&version=3-4`, 404],
  [`${method} ${kv(absent)}`, 404],
  [`${method} ${kv(text)}`, 412, stale],
  [`${method} ${kv(text)}`, 304, ifNoneMatch('"3-1"')],
]);

const listOptions = ['values=true', 'includeTtl=true', 'count=true', 'delimiter=/', 'consistency=eventual'];

export const entries: readonly Entry[] = [
  ...requiring('public', [
    ...get('/', '/livez', '/readyz', '/startupz', '/metrics', '/openapi.json', '/openapi-3.0.json'),
    ...get('/ui/', '/ui/links.json'),
    ['GET /ui', 308],
  ]),
  ...requiring([], get('/v1/whoami')),
  ...requiring(
    ['view'],
    [
      ...get('/v1/status', '/v1/ring', '/v1/activity?since=0'),
      [`GET /v1/explain?key=${text}`, 200, { headers: { 'Kvorum-Own-View': 'true' } }],
    ],
  ),
  ...requiring(
    ['read'],
    [
      ...reads,
      ...get(
        `/v1/explain?key=${text}`,
        `/v1/history?key=${text}&values=true&includeTtl=true&limit=5&after=6`,
      ),
      ...get(...listOptions.map((option) => `/v1/keys?prefix={t}a/&${option}`)),
      ...get(`/v1/keys?start={t}a/&end={t}a0&values=true&reverse=true&limit=9&after=${text}`),
      ...get('/v1/export?prefix={t}a/', '/v1/export?start={t}a/&end={t}a0'),
      ...get('/v1/export?prefix={t}a/&omitExpiring=true&limit=2&after={t}a/n'),
      ...get(`/v1/watch?key=${text}&values=true&wait=0`, '/v1/watch?prefix={t}a/&values=true&initial=true'),
      ['GET /v1/watch?prefix={t}a/&since=x', 400],
      ['GET /v1/watch?prefix={t}a/', 400, { headers: { 'Last-Event-ID': 'x' } }],
      ['DELETE /v1/keys?prefix={t}a/&dryRun=true', 200],
      batch({ op: 'get', key: text }),
      txn(200, { read: [text] }),
      txn(412, { if: [{ key: text, absent: true }] }),
    ],
  ),
  ...requiring(
    ['write'],
    [
      [`PUT ${kv(text)}`, 200, { body }],
      [`PUT ${kv(absent)}`, 201, { body }],
      [`PUT ${kv(text)}&ttl=60`, 200, { body }],
      [`PUT ${kv(text)}&ttl=keep`, 200, { body }],
      [`POST ${kv(queue)}&enqueue&delay=5`, 201, { body }],
      batch(
        { op: 'put', key: text, ...value, contentType: 'a/b' },
        { op: 'put', key: absent, valueBase64: 'AA==' },
      ),
      batch({ op: 'put', key: text, ...value, ttl: 'keep' }, { op: 'put', key: absent, ...value, ttl: 60 }),
      txn(200, { do: [{ op: 'put', key: text, ...value, contentType: 'a/b', ttl: 60 }] }),
      txn(412, { do: [{ op: 'put', key: absent, ...value, ttl: 'keep' }] }),
      txn(200, { do: [{ op: 'enqueue', key: queue, valueBase64: 'AA==', delay: 5 }] }),
      ...importing('', { key: text, ...value }),
      ...importing('', { key: text, ...value, ttl: 60 }),
      ...importing('', { key: text, ...value, expiresAt: '2001-01-01T00:00:00Z' }),
    ],
  ),
  ...requiring(
    ['delete'],
    [
      [`DELETE ${kv(text)}`, 204],
      [`DELETE ${kv(absent)}`, 404],
      ['DELETE /v1/keys?prefix={t}a/', 200],
      ['DELETE /v1/keys?start={t}a/&end={t}a0', 200],
      batch({ op: 'delete', key: text }),
      txn(200, { do: [{ op: 'delete', key: text }] }),
      ...importing('', { key: text, deleted: true }),
    ],
  ),
  ...requiring(
    ['read', 'write'],
    [
      [`PUT ${kv(text)}`, 200, { body, ...current }],
      [`PUT ${kv(text)}`, 412, { body, ...stale }],
      [`PUT ${kv(text)}`, 412, { body, ...ifNoneMatch('*') }],
      [`PUT ${kv(text)}&ttl=60`, 412, { body, ...stale }],
      [`PUT ${kv(absent)}&ttl=60&wait=1`, 201, { body, ...ifNoneMatch('*') }],
      [`POST ${kv(number)}&increment=1&min=0&ttl=60`, 200],
      [`POST ${kv(number)}&increment=1&max=5`, 409],
      [`POST ${kv(text)}&increment=1`, 409],
      [`POST ${kv(number)}&increment=1`, 412, ifNoneMatch('*')],
      [`POST ${kv(number)}&renew=60`, 412, ifMatch('*')],
      [`POST ${kv(text)}&renew=60`, 200, ifMatch('*')],
      [`POST ${kv(text)}&renew=60`, 412, stale],
      [`POST ${kv(text)}&release=5`, 200, current],
      [`POST ${kv(text)}&release`, 412, stale],
      [`POST ${kv(text)}&release=backoff&minAttempt=2`, 412, stale],
      [`POST /v1/claim?prefix=${queue}&ttl=60&maxAttempts=1&retryAfter=2&maxRetryAfter=3`, 200],
      [`POST /v1/claim?prefix=${queue}&wait=1`, 200],
      batch({ op: 'put', key: text, ...value, ifMatch: '2-9' }),
      batch({ op: 'put', key: text, ...value, ifNoneMatch: '*' }),
      batch({ op: 'put', key: text, ...value, ifAbsent: true }),
      batch({ op: 'renew', key: text, ttl: 60, ifMatch: '*' }),
      txn(200, { do: [{ op: 'increment', key: number, by: 1, min: 0 }] }),
      txn(412, { do: [{ op: 'put', key: text, ...value, ifMatch: '2-9' }] }),
      txn(412, { do: [{ op: 'put', key: text, ...value, ifNoneMatch: '*' }] }),
      txn(412, { do: [{ op: 'put', key: text, ...value, ifAbsent: true }] }),
      txn(409, { do: [{ op: 'increment', key: number, by: 1, max: 5 }] }),
      txn(412, { if: [{ key: text, version: '2-9' }], do: [{ op: 'put', key: text, ...value }] }),
      ...importing('', { key: text, ...value, ifAbsent: true }),
      ...importing('&onConflict=skip', { key: text, ...value }),
      ...importing('&onConflict=overwrite', { key: text, ...value }),
      ...importing('&onConflict=overwrite&dryRun=true', { key: text, ...value }),
    ],
  ),
  ...requiring(
    ['read', 'delete'],
    [
      [`DELETE ${kv(text)}`, 204, current],
      [`DELETE ${kv(text)}`, 412, stale],
      [`DELETE ${kv(text)}`, 412, ifNoneMatch('"3-1"')],
      batch({ op: 'delete', key: text, ifMatch: '2-9' }),
    ],
  ),
  ...requiring(['read'], [[`GET /v1/queue?prefix=${queue}`, 200]]),
  ...requiring(['read', 'write', 'delete'], [[`POST /v1/redrive?key=${queue}~dead/job~1-1`, 404]]),
  ...requiring(
    ['write', 'other'],
    [
      batch({ op: 'put', key: text, ...value }, { op: 'get', key: other }),
      txn(200, { if: [{ key: other, exists: true }], do: [{ op: 'put', key: text, ...value }] }),
      txn(412, { if: [{ key: other, absent: true }], do: [{ op: 'put', key: text, ...value }] }),
      txn(200, { do: [{ op: 'put', key: text, ...value }], read: [other] }),
    ],
  ),
  ...requiring(['read', 'other'], get(`/v1/watch?key=${text}&key=${other}&values=true&wait=0`)),
  ...requiring('all', [
    ...get('/v1/keys', '/v1/keys?prefix={t}a', '/v1/keys?start={t}a/', '/v1/keys?end={t}a0'),
    ...get('/v1/export', '/v1/watch?prefix=&wait=0'),
    ['DELETE /v1/keys?all=true', 200],
    ['DELETE /v1/keys?start={t}a/&end={t}a1', 200],
    ['POST /v1/claim?prefix={t}a', 204],
    [`POST ${kv('{t}a')}&enqueue`, 201, { body }],
  ]),
].flatMap((entry) => [entry, ...withKeyInPath(entry), ...multiplexed(entry)]);

/** Returns the same request inside a multiplexed one. `status` then refers to the enclosed response. */
function multiplexed({ method, target, headers = {}, body: content, ...expected }: Entry): Entry[] {
  const query = /^\/v1\/kv\?(.*)$/.exec(target)?.[1];
  if (query === undefined || method === 'HEAD' || /(?:wait|version|includeTtl)=/.test(query)) return [];
  const conditions = { ifMatch: headers['If-Match'], ifNoneMatch: headers['If-None-Match'] };
  const encoded = query.includes('enqueue') ? { bodyBase64: btoa(content ?? '') } : { body: content };
  const item = { method, query, ...conditions, ...encoded, contentType: 'a/b', idempotencyKey: 'matrix' };
  return [{ ...expected, method: 'POST', target: '/v1/multiplex', body: JSON.stringify([item]) }];
}

/** Returns the same request with its key in the path, for routes that accept both forms. */
function withKeyInPath(entry: Entry): Entry[] {
  const [, path, key, query] = /^(\/v1\/(?:kv|explain))\?key=([^&]*)&?(.*)$/.exec(entry.target) ?? [];
  if (path === undefined) return [];
  return [{ ...entry, target: `${path}/${encodeURIComponent(key ?? '')}${query ? `?${query}` : ''}` }];
}
