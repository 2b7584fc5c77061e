/**
 * The most expensive requests of every HTTP route, with the default limits. `test/system/api/route-limits.test.ts`
 * fails if a route has no entry here.
 */
import { times } from '../harness/indexing.js';

export interface RouteRequest {
  /** The property that makes the request expensive. */
  name: string;
  method: string;
  target: string;
  /** Additional header lines, each terminated by CRLF. */
  headers?: string;
  body?: Buffer;
  /** The statuses with which a server that is not overloaded may respond. */
  statuses: readonly number[];
}

export interface RouteCase {
  listener: 'worker' | 'operations' | 'controller';
  /** The listener, method and path. */
  title: string;
  /** The request with the largest response or error. */
  largestResponse: RouteRequest;
  /** The requests that are largest, by size or by structure. */
  largestRequests: RouteRequest[];
}

type Variant = Partial<RouteRequest>;

const mebibyte = 2 ** 20;
const json = (value: unknown) => Buffer.from(JSON.stringify(value));
/** A value of the maximum size, which doubles when it is escaped for JSON. */
const largeValue = Buffer.alloc(mebibyte, '"');
const largeState = Buffer.alloc(32 * mebibyte, ' ');
const largeKeys = times(9, (index) => `abuse/large/${index}`);
const longKeys = (prefix: string, length: number) =>
  times(1_000, (index) => `abuse/${prefix}/${index}`.padEnd(length, 'k'));
const puts = (keys: string[], bytes: number) =>
  keys.map((key) => ({ op: 'put', key, value: 'v'.repeat(bytes) }));
const queue = 'abuse/%7Bqueue%7D/';
const lock = json({ ID: 'holder', Info: 'i'.repeat(4_000) });
const written = [200, 201];

/** Returns the requests that store the data that the cases read. */
export function fixtureRequests(): RouteRequest[] {
  const write = (method: string, target: string, body: Buffer) => ({
    name: 'fixture',
    method,
    target,
    body,
    statuses: written,
  });
  return [
    // A zero byte has the longest escape sequence.
    ...largeKeys.map((key, index) =>
      write('PUT', `/v1/kv/${key}`, index % 2 === 0 ? largeValue : Buffer.alloc(mebibyte)),
    ),
    ...times(4, () => write('PUT', '/v1/kv/abuse/written', largeValue)),
    write('POST', '/v1/batch', json(puts(longKeys('many', 1_024), 1))),
    write('POST', `/v1/kv?key=${queue}&enqueue=true`, largeValue),
    write('POST', '/v1/terraform/large', largeState),
    write('LOCK', '/v1/terraform/locked', lock),
  ];
}

/** Returns invalid JSON bodies of about `bytes` that are expensive to parse. */
function malformedJson(bytes: number): Variant[] {
  const repeat = (text: string) => text.repeat((bytes - 16) / text.length);
  const fields = (count: number, length: number) =>
    `{${times(count, (index) => `"${String(index).padStart(length, 'n')}":0`).join()}}`;
  return Object.entries({
    'empty objects': `[${repeat('{},')}0]`,
    'nested arrays': repeat('['),
    'numbers and invalid UTF-8': `[${repeat('0,')}"\xff"]`,
    'escaped quotes': `["${repeat('\\"')}"]`,
    'many fields': fields(Math.min(16_000, bytes >> 4), 8),
    'long field names': fields(Math.ceil(bytes / 20_000), Math.min(17_000, bytes / 2)),
    'invalid items': `[${times(256, () => fields(Math.min(60, bytes >> 12), 4)).join()}]`,
  }).map(([name, text]) => ({ name, body: Buffer.from(text, 'latin1'), statuses: [400] }));
}

/**
 * Defines the case of a route, and adds the oversized requests that apply to every route.
 *
 * @param line - The method and target of the request with the largest response.
 * @param variants - Further requests, as differences from that one.
 */
function route(
  line: string,
  response: Variant = {},
  variants: Variant[] = [],
  listener: RouteCase['listener'] = 'worker',
): RouteCase {
  const [method = '', target = ''] = line.split(' ');
  const [path] = target.split('?');
  const base = { name: 'largest response', method, target, statuses: [200], ...response };
  const statuses = [...base.statuses, 400];
  const padding = times(55, (index) => `X-${index}: ${'x'.repeat(250)}\r\n`).join('');
  const common = [
    { name: 'many parameters', target: `${path}?${'%01&'.repeat(3_500)}`, statuses },
    { name: 'many headers', headers: (base.headers ?? '') + padding },
    { name: 'oversized head', headers: padding.repeat(2), statuses: [400, 431] },
  ];
  return {
    listener,
    title: `${listener} ${method} ${path}`,
    largestResponse: base,
    largestRequests: [...variants, ...common].map((variant) => ({ ...base, ...variant })),
  };
}

function keyRoutes(): RouteCase[] {
  const tags = {
    name: 'many entity tags',
    headers: `If-Match: ${'"1-1",'.repeat(256)}${','.repeat(12_000)}\r\n`,
    statuses: [412],
  };
  return ['/v1/kv/', '/v1/kv?key='].flatMap((path) => {
    const and = path.includes('?') ? '&' : '?';
    const job = `${path}abuse/deleted/%7Bqueue%7D/${and}enqueue=true`;
    return [
      route(`GET ${path}abuse/large/0`, {}, [tags]),
      route(`HEAD ${path}abuse/large/0`, {}, [tags]),
      route(`PUT ${path}abuse/written`, { body: largeValue }, [
        { name: 'oversized value', body: largeState.subarray(0, mebibyte + 1), statuses: [413] },
      ]),
      route(`POST ${path}abuse/large/0${and}increment=1`, { statuses: [409] }, [
        { name: 'largest job', target: job, body: largeValue, statuses: written },
      ]),
      route(`DELETE ${path}abuse/large/0`, { headers: 'If-Match: "1-1"\r\n', statuses: [412] }, [tags]),
    ];
  });
}

function jsonRoutes(): RouteCase[] {
  const keys = longKeys('txn', 200);
  const reads = (count: number) => times(count, (index) => largeKeys[index % largeKeys.length]);
  const rows = (list: object[]) => Buffer.from(list.map((row) => JSON.stringify(row)).join('\n'));
  const imports = [
    {
      name: 'many rows',
      body: rows(times(5_000, (index) => ({ key: `abuse/deleted/${index}`, value: '' }))),
    },
    { name: 'longest line', body: rows([{ key: 'abuse/written', value: '\0'.repeat(mebibyte) }]) },
    { name: 'empty lines', body: Buffer.alloc(mebibyte / 4, '\n') },
    ...malformedJson(6 * mebibyte),
  ];
  const sampled = { body: rows(longKeys('sampled', 1_024).map((key) => ({ key, value: '' }))) };
  return [
    route('POST /v1/batch', { body: json(reads(1_000).map((key) => ({ op: 'get', key }))) }, [
      { name: 'most writes', body: json(puts(longKeys('batch', 1_024), 7_300)) },
      ...malformedJson(8 * mebibyte),
    ]),
    route(
      'POST /v1/multiplex',
      { body: json(reads(256).map((key) => ({ method: 'GET', query: `key=${key}` }))) },
      [
        {
          name: 'most writes',
          body: json(
            times(256, (index) => ({
              method: 'PUT',
              query: `key=abuse/deleted/${index}`,
              body: 'v'.repeat(4_000),
            })),
          ),
        },
        { name: 'enclosed parameters', body: json([{ method: 'GET', query: '%01&'.repeat(250_000) }]) },
        {
          name: 'enclosed entity tags',
          body: json([{ method: 'GET', query: 'key=a', ifMatch: ','.repeat(1e6) }]),
        },
        ...malformedJson(mebibyte),
      ],
    ),
    route('POST /v1/txn', { body: json({ read: reads(7) }) }, [
      {
        name: 'most items',
        body: json({
          if: longKeys('absent', 200).map((key) => ({ key, absent: true })),
          do: puts(keys, 300),
          read: keys,
        }),
      },
      {
        name: 'failed conditions',
        body: json({ if: largeKeys.map((key) => ({ key, absent: true })) }),
        statuses: [412],
      },
      ...malformedJson(mebibyte),
    ]),
    ...['PUT', 'POST'].map((method) =>
      route(`${method} /v1/import?partial=true&onConflict=overwrite`, sampled, imports),
    ),
  ];
}

function rangeRoutes(): RouteCase[] {
  const mostKeys = (path: string) => ({ name: 'most keys', target: `${path}prefix=abuse/many/` });
  const prefixes = times(64, (index) => `prefix=abuse/${'k'.repeat(index)}`).join('&');
  return [
    route('GET /v1/keys?prefix=abuse/large/&values=true', {}, [
      mostKeys('/v1/keys?'),
      { name: 'most groups', target: '/v1/keys?prefix=abuse/many/&delimiter=k' },
      { name: 'count', target: '/v1/keys?count=true' },
    ]),
    route('DELETE /v1/keys?prefix=abuse/deleted/'),
    route('GET /v1/export?prefix=abuse/large/', {}, [mostKeys('/v1/export?')]),
    route('GET /v1/history?key=abuse/written&values=true&limit=1000'),
    route('GET /v1/watch?prefix=abuse/large/&key=abuse/written&values=true&initial=true', {}, [
      { name: 'most prefixes', target: `/v1/watch?${prefixes}&values=true` },
      {
        name: 'cursor of 65,536 partitions',
        target: '/v1/watch?prefix=&since=1.AYCABAGAgAQ',
        statuses: [400],
      },
    ]),
    route(`GET /v1/queue?prefix=${queue}`),
    route(`POST /v1/claim?prefix=${queue}&ttl=0.001&maxAttempts=0&retryAfter=0`, { statuses: [200, 204] }),
    route(`POST /v1/redrive?key=${queue}${'k'.repeat(1_000)}`, { statuses: [400] }),
  ];
}

function terraformRoutes(): RouteCase[] {
  const locked = { body: json({ ID: 'other' }), statuses: [423] };
  const oversized = { name: 'oversized lock', body: largeState, statuses: [400] };
  return [
    route('GET /v1/terraform/large'),
    route('POST /v1/terraform/locked', { ...locked, body: json({}) }, [
      { name: 'largest state', target: '/v1/terraform/large', body: largeState, statuses: [200] },
      { name: 'checksum', body: largeState, headers: 'Content-MD5: wrong\r\n', statuses: [400] },
    ]),
    route('DELETE /v1/terraform/locked', { statuses: [423] }),
    route('LOCK /v1/terraform/locked', locked, [oversized]),
    route('UNLOCK /v1/terraform/locked', locked, [oversized]),
    ...['GET', 'POST', 'DELETE', 'LOCK', 'UNLOCK'].map((method) =>
      route(`${method} /v1/terraform`, { statuses: [400] }),
    ),
  ];
}

function statusRoutes(): RouteCase[] {
  const get = (listener: RouteCase['listener'], status: number, paths: string[]) =>
    paths.map((path) => route(`GET ${path}`, { statuses: [status] }, [], listener));
  const probes = ['/livez', '/readyz', '/startupz', '/metrics'];
  const views = ['/', '/v1/status', '/v1/ring', ...probes];
  const backup = { headers: 'Content-Type: application/json\r\n', body: json({}), statuses: [400] };
  return [
    ...get('worker', 200, [...views, '/v1/whoami', '/v1/activity', '/v1/explain/abuse/large/0']),
    ...get('worker', 200, ['/openapi.json', '/openapi-3.0.json', '/ui/', '/ui/links.json']),
    ...get('worker', 308, ['/ui']),
    ...get('worker', 404, ['/unknown']),
    ...get('operations', 200, probes),
    ...get('controller', 200, [...views, '/v1/restart-safety', '/v1/backups', '/page/stream']),
    ...get('controller', 307, ['/ui/']),
    ...get('controller', 404, ['/v1/backups/unknown']),
    route('POST /v1/backups', backup, malformedJson(16 * 1024), 'controller'),
  ];
}

/** Returns the cases of the backup server, which only holders of the cluster key can reach. `/large` must exist. */
export function backupServerCases(): RouteCase[] {
  const statuses = [204];
  const oversized = { name: 'oversized file', body: Buffer.alloc(129 * mebibyte), statuses: [403] };
  return [
    route('GET /large'),
    route('GET /?prefix='),
    route('PUT /written', { body: largeValue, statuses }, [oversized]),
    route('DELETE /deleted', { statuses }),
  ];
}

/** Builds the cases. Their bodies occupy about 150 MiB. */
export function routeCases(): RouteCase[] {
  return [...keyRoutes(), ...jsonRoutes(), ...rangeRoutes(), ...terraformRoutes(), ...statusRoutes()];
}
