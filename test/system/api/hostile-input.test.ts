/**
 * Generated hostile requests against a real cluster. It has several workers, because some input fails only
 * when it is encoded for a peer. Every request must succeed or get a 4xx, and no process may exit.
 *
 * @level full
 */
import { Agent, request } from 'node:http';
import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals';
import { failedMutations, hostileValues } from '../../support/json-mutations.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';

jest.setTimeout(600_000);
const agent = new Agent({ keepAlive: true });
let cluster: ProcessCluster;
let sent = 0;

beforeAll(async () => {
  cluster = await ProcessCluster.start([
    ...longTimeouts,
    '--workers',
    '3',
    '--partitions',
    '8',
    '--no-restart',
  ]);
});
afterAll(() => {
  agent.destroy();
  return cluster.stop();
});
afterEach(async () => {
  for (const url of [cluster.controller, ...[0, 1, 2].map((index) => cluster.workerUrl(index))]) {
    const { text } = await send(url, 'GET', '/metrics');
    expect(text).toContain('\nkvorum_request_exceptions_total 0\n');
    // A message that cannot be encoded for a peer is logged as an error, and its request times out.
    expect(text).toContain('\nkvorum_messages_logged_total{level="error"} 0\n');
  }
});

type Fields = Record<string, string>;

function send(url: string, method: string, path: string, body = '', fields: Fields = {}) {
  const headers = { 'Content-Length': Buffer.byteLength(body), ...fields };
  return new Promise<{ status: number; text: string }>((resolve, reject) => {
    const outgoing = request(url, { method, path, headers, agent }, (response) => {
      let text = '';
      response.on('data', (chunk: Buffer) => (text += chunk.toString()));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
      response.on('error', reject);
    });
    outgoing.on('error', reject).end(body);
  });
}

/** Sends a request to the next worker in turn. Throws on a 5xx, unless the cluster is merely slow. */
async function check(method: string, path: string, body = '', fields: Fields = {}, url = '') {
  sent += 1;
  const response = await send(url || cluster.workerUrl(sent % 3), method, path, body, fields);
  const isSlow = response.status === 503 || response.status === 504;
  if (response.status >= 500 && !isSlow) throw new Error(`${response.status} ${response.text}`);
  return response;
}

/** Runs `attempt` with each value, and returns one line per failure. */
async function failures(values: readonly string[], attempt: (value: string) => Promise<unknown>) {
  const found: string[] = [];
  for (const value of values)
    await attempt(value).catch((error: unknown) => found.push(`${value.slice(0, 40)}: ${String(error)}`));
  return found;
}

const key = '{t}a';
const row = { key, value: 'v', contentType: 'text/plain' };

it.each<[string, unknown]>([
  ['/v1/batch', [{ op: 'get', key }]],
  ['/v1/batch', [{ op: 'put', ...row, ifMatch: '1-1' }]],
  ['/v1/batch', [{ op: 'put', key, valueBase64: 'AA==', ifNoneMatch: '*' }]],
  ['/v1/batch', [{ op: 'put', key, value: 'v', ifAbsent: true }]],
  ['/v1/batch', [{ op: 'delete', key, ifMatch: '*' }]],
  ['/v1/batch', [{ op: 'renew', key, ttl: 5, ifMatch: '*' }]],
  ['/v1/txn', { if: [{ key, version: '1-1' }], read: [key] }],
  [
    '/v1/txn',
    {
      if: [
        { key, absent: true },
        { key, exists: true },
      ],
    },
  ],
  ['/v1/txn', { do: [{ op: 'put', ...row }] }],
  ['/v1/txn', { do: [{ op: 'delete', key }] }],
  ['/v1/txn', { do: [{ op: 'increment', key: '{t}n', by: 1, min: 0, max: 1e15 }] }],
  ['/v1/txn', { do: [{ op: 'enqueue', key: '{t}q/', valueBase64: 'AA==' }] }],
  ['/v1/import?partial=true', { ...row, ttl: 500, deleted: false }],
  ['/v1/import?partial=true&onConflict=overwrite', { key: '{t}b', valueBase64: 'AA==' }],
  ['/v1/import', { end: true, rows: 0 }],
])('the API handles fuzzed request bodies for POST %s, based on %j', async (path, body) => {
  expect((await check('POST', path, JSON.stringify(body))).status).not.toBe(400);
  expect(await failedMutations(body, (text) => check('POST', path, text))).toEqual([]);
});

it('the controller handles fuzzed request bodies for POST /v1/backups without an internal error', async () => {
  const body = { folder: cluster.directory, proof: 'a'.repeat(32) };
  const post = (text: string) =>
    check('POST', '/v1/backups', text, { 'Content-Type': 'application/json' }, cluster.controller);
  expect((await post(JSON.stringify(body))).status).toBe(403);
  // The default depth would exceed the size limit of the body.
  expect(await failedMutations(body, post, { depth: 3_000 })).toEqual([]);
});

/** Percent-encoded parameter values: JSON of every type, and lengths on both sides of each wire limit. */
const parameterValues = [
  ...Object.values(hostileValues({ depth: 100 })).map((text) => encodeURIComponent(text)),
  ...['', '%00', '%FF', '%ED%A0%80', '%', '9007199254740991', '9007199254740991-9007199254740991'],
  ...[255, 256, 1_000, 1_001, 1_024, 1_025].map((length) => `{t}${'k'.repeat(length - 3)}`),
];

it.each<[string, string, Fields?]>([
  ['GET', '/v1/keys?prefix=&after={t}a&delimiter=/&limit=5&reverse=false&values=true'],
  ['GET', '/v1/keys?start=a&end=~&after=b&reverse=true&includeTtl=true'],
  ['GET', '/v1/export?prefix={t}'],
  ['DELETE', '/v1/keys?start=x&end=y'],
  ['GET', '/v1/history?key={t}a&after=5&limit=5'],
  ['GET', '/v1/watch?key={t}a&prefix={t}&since=&wait=0'],
  ['GET', '/v1/kv?key={t}a&version=1-1'],
  ['GET', '/v1/kv?key={t}a&includeTtl=true'],
  ['PUT', '/v1/kv?key={t}a&ttl=500'],
  ['POST', '/v1/kv?key={t}m&increment=1&min=0&max=9&ttl=500'],
  ['POST', '/v1/kv?key={t}q/&enqueue=true'],
  ['POST', '/v1/kv?key={t}q/1&release=1', { 'If-Match': '"1-1"' }],
  ['POST', '/v1/claim?prefix={t}q/&ttl=1'],
  ['GET', '/v1/explain?key=a'],
  ['GET', '/v1/activity?since=0'],
])(
  'the API handles hostile values in every query parameter of %s %s',
  async (method, target, fields = {}) => {
    expect((await check(method, target, '', fields)).status).not.toBe(400);
    for (const [parameter, name = ''] of target.matchAll(/([?&]\w+=)[^&]*/g)) {
      // A long poll for a valid number of seconds would only wait.
      const values = parameterValues.filter((value) => name !== '&wait=' || !/^\d\d?$/.test(value));
      const attempt = (value: string) =>
        check(
          method,
          target.replace(parameter, () => name + value),
          '',
          fields,
        );
      expect([name, await failures(values, attempt)]).toEqual([name, []]);
    }
  },
);

it.each(['Content-Type', 'If-Match', 'If-None-Match', 'Idempotency-Key', 'traceparent', 'X-Request-Id'])(
  'the API handles hostile values in the %s header of a PUT',
  async (name) => {
    const values = [
      ...parameterValues,
      ...Object.values(hostileValues({ depth: 100 })),
      'a/b;\xff',
      '"\xff"',
    ];
    const attempt = (value: string) => check('PUT', '/v1/kv/h', 'v', { [name]: value });
    expect(await failures(values, attempt)).toEqual([]);
  },
);

it.each(['prefix=', 'key={t}a'])(
  'a watch of %s handles hostile values in every field of its cursor',
  async (watched) => {
    const poll = (since: string) => check('GET', `/v1/watch?${watched}&wait=0&since=${since}`);
    const { cursor } = JSON.parse((await poll('')).text) as { cursor: string };
    // The cursor is then behind the log, so that its position is sent to the primary.
    await check('PUT', `/v1/kv?key=${key}`, 'v');
    const [prefix = '', encoded = ''] = cursor.split('.');
    // The cursor is a sequence of variable-length integers, each of which ends with a byte below 0x80.
    const fields: string[] =
      Buffer.from(encoded, 'base64url')
        .toString('hex')
        .match(/(?:[89a-f].)*[0-7]./g) ?? [];
    const integers = [
      '',
      '00',
      '01',
      '7f',
      'ffff03',
      'ffffffff1f',
      'ffffffffffffff0f',
      `${'ff'.repeat(200)}01`,
      'ff',
    ];
    const cursors = fields.flatMap((_field, at) =>
      integers.map((integer) => Buffer.from(fields.with(at, integer).join(''), 'hex').toString('base64url')),
    );
    expect(fields.length).toBeGreaterThan(6);
    expect(await failures(cursors, (text) => poll(`${prefix}.${text}`))).toEqual([]);
  },
);

it('a transaction that enqueues a job is rejected with 400 if it has more than 1,000 reads', async () => {
  const post = (reads: number) => {
    const body = { do: [{ op: 'enqueue', key: '{t}q/', value: 'v' }], read: Array(reads).fill('{t}none') };
    return check('POST', '/v1/txn', JSON.stringify(body));
  };
  expect((await post(1_000)).status).toBe(200);
  expect((await post(1_001)).status).toBe(400);
});

it.each([1_000, 1_024])('a delayed release of a job with a key of %i bytes succeeds', async (length) => {
  const path = `/v1/kv?key=${'{t}r/0000000000000001.'.padEnd(length, 'k')}`;
  const { version } = JSON.parse((await check('PUT', path, 'v')).text) as { version: string };
  const released = await check('POST', `${path}&release=5`, '', { 'If-Match': `"${version}"` });
  expect(released.status).toBe(200);
});
