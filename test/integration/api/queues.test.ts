/** Tests job queues over real sockets. Responses are validated against the OpenAPI specification. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { once } from 'node:events';
import type { Change } from '../../../node/cluster/watch/change.js';
import { validateResponse, kvPath, parseProblem } from './openapi-validator.js';
import { RunningApi } from './running-api.js';
import { until } from '../../support/until.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';

interface Job {
  status: number;
  key?: string;
  value?: string;
  version?: string;
  claimExpiresIn?: number;
  attempt?: number;
}

let api: RunningApi;
beforeAll(async () => {
  api = await new RunningApi().start();
});
afterAll(() => api.stop());
beforeEach(() => {
  api.store.rows.clear();
  api.store.watches.length = 0;
  api.store.writes.length = 0;
});

const post = (path: string, headers: Record<string, string> = {}, body?: string) =>
  api.fetch(path, { method: 'POST', headers, ...(body === undefined ? {} : { body }) });
const request = (query: string, headers: Record<string, string> = {}) => post(`/v1/claim?${query}`, headers);
const enqueue = (body: string, headers: Record<string, string> = {}) =>
  post('/v1/kv?key=%7Bjobs%7D/&enqueue', headers, body);

async function jobIn(response: Response): Promise<Job> {
  const body = Buffer.from(await validateResponse('POST', '/v1/claim', response)).toString();
  return { status: response.status, ...(body === '' ? {} : (JSON.parse(body) as object)) };
}

const claim = async (query = 'prefix={jobs}/', headers: Record<string, string> = {}) =>
  jobIn(await request(query, headers));

async function keyOf(response: Response): Promise<string> {
  expect(response.status).toBe(201);
  const body = Buffer.from(await validateResponse('POST', kvPath, response)).toString();
  return (JSON.parse(body) as { key: string }).key;
}

describe('a job queue', () => {
  it('delivers the oldest job, and completes it with a conditional delete', async () => {
    const first = await keyOf(await enqueue('resize 7', { 'Content-Type': 'text/plain' }));
    const second = await keyOf(await post('/v1/kv/{jobs}/?enqueue=true', {}, 'resize 8'));
    expect(second > first).toBe(true);
    const job = await claim('prefix={jobs}/&ttl=2.5');
    expect(job).toMatchObject({
      key: first,
      value: 'resize 7',
      contentType: 'text/plain',
      claimExpiresIn: 2.5,
    });
    expect((await claim()).key).toBe(second);
    expect((await claim()).status).toBe(204);
    const finish = (version: string) =>
      api.fetch(`/v1/kv/${first}`, { method: 'DELETE', headers: { 'If-Match': `"${version}"` } });
    expect((await finish('3-1')).status).toBe(412);
    expect((await finish(job.version ?? '')).status).toBe(204);
  });

  it('enqueues a job only once per idempotency key', async () => {
    const name = { 'Idempotency-Key': 'once' };
    const first = await keyOf(await enqueue('x', name));
    const again = await enqueue('x', name);
    expect(again.headers.get('Idempotency-Replayed')).toBe('true');
    expect(await keyOf(again)).toBe(first);
    expect(api.store.rows.size).toBe(1);
  });

  it('returns the same job when a claim request is retried, as long as the claim has not expired', async () => {
    await enqueue('x');
    const name = { 'Idempotency-Key': 'mine' };
    const job = await claim('prefix={jobs}/', name);
    expect(await claim('prefix={jobs}/', name)).toEqual(job);
    await api.put(job.key ?? '', 'other');
    expect(await parseProblem('POST', '/v1/claim', await request('prefix={jobs}/', name))).toMatchObject({
      status: 409,
      code: 'ttl-expired',
    });
  });

  it('lets a consumer renew and release its claim on a job', async () => {
    await enqueue('x');
    const { key = '', version = '' } = await claim();
    const tag = { 'If-Match': `"${version}"` };
    const renewed = await post(`/v1/kv/${key}?renew=60`, tag);
    const receipt = Buffer.from(await validateResponse('POST', kvPath, renewed)).toString();
    expect(JSON.parse(receipt)).toMatchObject({ key, version, claimExpiresIn: 60 });
    expect((await claim()).status).toBe(204);
    const released = await post(`/v1/kv/${key}?release`, tag);
    await validateResponse('POST', kvPath, released);
    expect(released.status).toBe(200);
    expect((await post(`/v1/kv/${key}?release`, tag)).status).toBe(412);
    expect((await post(`/v1/kv/${key}?renew=60`, tag)).status).toBe(412);
    expect((await claim()).key).toBe(key);
  });

  it.each([
    ['', 'malformed-query', '{tag}'],
    ['prefix=jobs/', 'malformed-query', '{tag}'],
    ['prefix={jobs}/&ttl=0', 'malformed-query', 'ttl'],
    ['prefix={jobs}/&ttl=-1', 'malformed-query', 'ttl'],
    ['prefix={jobs}/&ttl=1000000000000', 'malformed-query', 'ttl'],
    ['prefix={jobs}/&ttl=86401', 'malformed-query', '86400'],
    ['prefix={jobs}/&maxAttempts=1.5', 'malformed-query', 'maxAttempts'],
    ['prefix={jobs}/&maxAttempts=1000001', 'malformed-query', 'maxAttempts'],
    ['prefix={jobs}/&retryAfter=-1', 'malformed-query', 'retryAfter'],
    ['prefix={jobs}/&maxRetryAfter=86401', 'malformed-query', 'maxRetryAfter'],
    ['prefix={jobs}/&wait=61', 'malformed-query', 'wait'],
    [`prefix={jobs}/${'x'.repeat(1_000)}`, 'malformed-query', 'prefix'],
    ['key={jobs}/', 'unknown-parameter', 'key'],
  ])('rejects a claim with ?%s', async (query, code, word) => {
    const problem = await parseProblem('POST', '/v1/claim', await request(query));
    expect(problem).toMatchObject({ status: 400, code });
    expect(problem.detail).toContain(word);
    expect(api.store.writes).toHaveLength(0);
  });

  it.each([
    ['key=jobs/&enqueue', {}, 400, 'malformed-key'],
    ['key={jobs}/&enqueue=yes', {}, 400, 'malformed-query'],
    ['key={jobs}/&enqueue&increment=1', {}, 400, 'malformed-query'],
    ['key={jobs}/&enqueue&delay=31536001', {}, 400, 'malformed-query'],
    ['key={jobs}/&enqueue&delay=', {}, 400, 'malformed-query'],
    ['key={jobs}/1&release&delay=1', {}, 400, 'malformed-query'],
    ['key={jobs}/1&release=later', { 'If-Match': '"3-1"' }, 400, 'malformed-query'],
    ['key={jobs}/1&release', {}, 428, 'precondition-required'],
    ['key={jobs}/1&release', { 'If-Match': '*' }, 428, 'precondition-required'],
  ])('rejects ?%s', async (query, headers, status, code) => {
    const response = await post(`/v1/kv?${query}`, headers, 'x');
    expect(await parseProblem('POST', '/v1/kv', response)).toMatchObject({ status, code });
    expect(api.store.writes).toHaveLength(0);
  });

  it('accepts jobs up to the maximum value size', async () => {
    const bodyBytes = 1024 * 1024;
    const largest = await keyOf(await enqueue('x'.repeat(bodyBytes)));
    expect((await claim()).key).toBe(largest);
    const problem = await parseProblem('POST', '/v1/kv', await enqueue('x'.repeat(bodyBytes + 1)));
    expect(problem).toMatchObject({ status: 413, code: 'value-too-large' });
  });

  it('appends a job atomically with the rest of a transaction', async () => {
    const transact = async (absent: string) => {
      const body = {
        if: [{ key: absent, absent: true }],
        do: [
          { op: 'put', key: '{jobs}state', value: 'paid' },
          { op: 'enqueue', key: '{jobs}/', value: 'ship it' },
        ],
        read: ['{jobs}state'],
      };
      const response = await post('/v1/txn', {}, JSON.stringify(body));
      if (response.status !== 200) return parseProblem('POST', '/v1/txn', response);
      return JSON.parse(
        Buffer.from(await validateResponse('POST', '/v1/txn', response)).toString(),
      ) as unknown;
    };
    const done = await transact('{jobs}state');
    expect(done).toMatchObject({
      enqueued: [expect.stringMatching(/^\{jobs\}\/\d{16}\.\w+$/)],
      rows: [{ absent: true }],
    });
    expect(await transact('{jobs}state')).toMatchObject({ status: 412 });
    expect(await claim()).toMatchObject({ value: 'ship it' });
    expect((await claim()).status).toBe(204);
  });

  it('does not immediately redeliver a job that a consumer returns to the queue with a delay', async () => {
    await enqueue('x');
    const { key = '', version = '' } = await claim();
    await validateResponse(
      'POST',
      kvPath,
      await post(`/v1/kv/${key}?release=5`, { 'If-Match': `"${version}"` }),
    );
    expect((await claim()).status).toBe(204);
  });
});

describe('the job queue API for retries and dead letters', () => {
  async function bodyOf(path: string, response: Response): Promise<Record<string, string>> {
    return JSON.parse(Buffer.from(await validateResponse('POST', path, response)).toString()) as Record<
      string,
      string
    >;
  }
  const release = async (
    { key = '', version = '' }: Job,
    mode: string,
    headers: Record<string, string> = {},
  ) =>
    bodyOf(kvPath, await post(`/v1/kv/${key}?release=${mode}`, { 'If-Match': `"${version}"`, ...headers }));
  const twice = 'prefix={jobs}/&maxAttempts=2&retryAfter=0';

  it('moves a job to the dead-letter queue after its last failed attempt, and can move it back to the original queue', async () => {
    const key = await keyOf(await enqueue('poison', { 'Content-Type': 'text/plain' }));
    await release(await claim(twice), 'cancel');
    expect(await release(await claim(twice), 'backoff')).not.toHaveProperty('deadLettered');
    const last = await claim(twice, { 'Idempotency-Key': 'last' });
    expect([last.attempt, await claim(twice, { 'Idempotency-Key': 'last' })]).toEqual([2, last]);
    const dead = await release(last, 'backoff', { 'Idempotency-Key': 'fail' });
    expect(dead).toMatchObject({ deadLettered: true });
    expect(await release(last, 'backoff', { 'Idempotency-Key': 'fail' })).toEqual(dead);
    expect((await claim()).status).toBe(204);
    const redrive = (name: string) => post(`/v1/redrive?key=${dead.key}`, { 'Idempotency-Key': name });
    await api.put(key, 'in the way');
    expect(await parseProblem('POST', '/v1/redrive', await redrive('a'))).toMatchObject({ status: 412 });
    await api.fetch(`/v1/kv/${key}`, { method: 'DELETE' });
    for (const name of ['b', 'b'])
      expect(await bodyOf('/v1/redrive', await redrive(name))).toMatchObject({ key });
    expect(await parseProblem('POST', '/v1/redrive', await redrive('c'))).toMatchObject({ status: 404 });
    expect(await claim()).toMatchObject({ key, value: 'poison', contentType: 'text/plain', attempt: 1 });
  });

  it.each(['', '{jobs}/1', 'jobs/~dead/1~1-1'])('rejects a redrive of "%s"', async (key) => {
    const problem = await parseProblem('POST', '/v1/redrive', await post(`/v1/redrive?key=${key}`));
    expect(problem).toMatchObject({ status: 400, code: 'malformed-key' });
  });
});

describe('a long poll that waits to claim a job from a queue', () => {
  const waiting = 'prefix={jobs}/&wait=60';
  const appended = (isClaimed = false): Change => {
    const version = { epoch: 3, seq: 1 };
    const content = {
      kind: 'put',
      created: true,
      contentType: '',
      value: Buffer.from('x'),
      version,
    } as const;
    return {
      ...content,
      key: Buffer.from('{jobs}/1'),
      metadata: createMetadata(0, isClaimed ? 1 : 0),
    };
  };

  const watching = () => until(() => api.store.watches[0]);

  it('delivers exactly one newly enqueued job to each waiting client', async () => {
    const replies = [claim(waiting), claim(waiting)];
    const { sink } = await watching();
    await until(() => api.store.writes.length >= 2);
    const jobs = [await keyOf(await enqueue('a')), await keyOf(await enqueue('b'))];
    const writesBefore = api.store.writes.length;
    sink.changes([appended(true)]);
    expect(api.store.writes).toHaveLength(writesBefore);
    sink.changes([appended()]);
    const got = await Promise.all(replies);
    expect(got.map(({ key }) => key).sort()).toEqual(jobs);
    expect(api.store.watches.map(({ isStopped }) => isStopped)).toEqual([true]);
  });

  it('immediately returns the already claimed job when it is retried, even while other clients are waiting', async () => {
    const key = await keyOf(await enqueue('a'));
    const headers = { 'Idempotency-Key': 'retried-claim' };
    expect((await claim(waiting, headers)).key).toBe(key);
    const other = claim(waiting);
    const { sink } = await watching();
    expect((await claim(waiting, headers)).key).toBe(key);
    sink.ended();
    expect((await other).status).toBe(204);
  });

  it('still finds a newly enqueued job after a gap in the change notifications for the queue', async () => {
    const reply = claim(waiting);
    const { sink } = await watching();
    sink.gone();
    expect(api.store.watches).toHaveLength(2);
    const key = await keyOf(await enqueue('a'));
    api.store.watches[1]?.sink.live();
    expect((await reply).key).toBe(key);
  });

  it('returns no job when the wait times out or its internal watch is closed', async () => {
    const late = await request('prefix={jobs}/&wait=1');
    expect(late.headers.get('Kvorum-Waited-Seconds')).toMatch(/^\d+\.\d{3}$/);
    expect((await jobIn(late)).status).toBe(204);
    api.store.watches.length = 0;
    const reply = claim(waiting);
    (await watching()).sink.ended();
    expect((await reply).status).toBe(204);
  });

  it('fails instead of reporting an empty queue when the worker has lost its quorum', async () => {
    const reply = request(waiting);
    const { sink } = await watching();
    api.store.rejection = 'noQuorum';
    sink.ended();
    const { status } = await reply;
    api.store.rejection = null;
    expect(status).toBe(503);
  });

  it('claims no job for a client that has disconnected', async () => {
    const { connection, serverSocket } = await api.accept();
    connection.send('POST /v1/claim?prefix={jobs}/&wait=60 HTTP/1.1\r\nHost: localhost\r\n\r\n');
    const watch = await watching();
    connection.socket.end();
    await once(serverSocket, 'end');
    await enqueue('a');
    const writesBefore = api.store.writes.length;
    watch.sink.changes([appended()]);
    expect(watch.isStopped).toBe(true);
    expect(api.store.writes).toHaveLength(writesBefore);
    expect((await claim()).status).toBe(200);
  });
});
