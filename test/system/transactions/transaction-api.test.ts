/**
 * Cross-partition transactions on real processes, in combination with the other features of the API.
 *
 * @level gate
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { connect, count, history, json, snapshot, transaction, watch, type Collection } from '@kvorum/client';
import { partitionOf } from '../../../core/ring/hash.js';
import { generateToken, hashToken } from '../../../platform/access/static-token.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);

interface Reply extends Record<string, unknown> {
  status: number;
  versions?: (string | null)[];
}

const partitions = 256;
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-transactions-'));
const tokens = { admin: generateToken(), shop: generateToken(), limited: generateToken() };
const allKeys = [{ keys: ['*'], verbs: ['read', 'write', 'delete', 'view'] }];
let cluster: ProcessCluster;
let kv: Collection<string>;

function policy(name: keyof typeof tokens, spec: object): string {
  const subjects = [{ tokenSha256: hashToken(tokens[name]) }];
  const resource = { apiVersion: 'kvorum.dev/v1alpha1', kind: 'KvorumAccess', metadata: { name } };
  return `---\n${JSON.stringify({ ...resource, spec: { subjects, ...spec } })}\n`;
}

const client = () =>
  connect(
    [0, 1, 2].map((index) => cluster.workerUrl(index)),
    { token: tokens.admin },
  );

beforeAll(async () => {
  const file = path.join(directory, 'access.yaml');
  const shopRules = [
    { keys: ['shop/*'], verbs: ['read', 'write', 'delete'] },
    { keys: ['prices/*'], verbs: ['read'] },
  ];
  const limited = policy('limited', { rules: allKeys, limits: { requestsPerSecond: 3 } });
  writeFileSync(file, policy('admin', { rules: allKeys }) + policy('shop', { rules: shopRules }) + limited);
  const access = ['--access-policy-file', file, '--audit-level', 'writes'];
  cluster = await ProcessCluster.start([
    ...longTimeouts,
    '--workers',
    '3',
    '--partitions',
    `${partitions}`,
    ...access,
  ]);
  kv = client();
});

afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true });
});

/** Returns `length` keys that are all in different partitions, in ascending partition order. */
function spreadKeys(prefix: string, length: number): string[] {
  const byPartition = new Map<number, string>();
  for (let index = 0; byPartition.size < length; index += 1)
    byPartition.set(partitionOf(Buffer.from(prefix + String(index)), partitions), prefix + String(index));
  return [...byPartition].sort(([a], [b]) => a - b).map(([, key]) => key);
}

async function send(body: object, { worker = 0, token = tokens.admin, headers = {} } = {}): Promise<Reply> {
  const init = {
    method: 'POST',
    body: JSON.stringify(body),
    headers: { Authorization: `Bearer ${token}`, ...headers },
  };
  const response = await fetch(`${cluster.workerUrl(worker)}/v1/txn`, init);
  const isReplayed = response.headers.has('Idempotency-Replayed');
  return { ...((await response.json()) as object), status: response.status, isReplayed };
}

async function get<Body>(target: string): Promise<Body> {
  const headers = { Authorization: `Bearer ${tokens.admin}` };
  return (await (await fetch(cluster.workerUrl(0) + target, { headers })).json()) as Body;
}

const put = (key: string, value = 'x') => ({ op: 'put', key, value });
const add = (key: string, by = 1) => ({ op: 'increment', key, by });
const valuesOf = async (keys: string[]) => (await snapshot(kv, keys)).map((entry) => entry?.value);

function auditRecords(requestId: string): Record<string, unknown>[] {
  const logs = path.join(cluster.directory, 'logs');
  return readdirSync(logs)
    .flatMap((name) => readFileSync(path.join(logs, name), 'utf8').split('\n'))
    .filter((line) => line.includes('"audit"') && line.includes(`"${requestId}"`))
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

describe('a cross-partition transaction', () => {
  it('reports the results in request order, and the version that reads, watches and the history have', async () => {
    const [a = '', b = '', c = '', d = ''] = spreadKeys('order/', 4);
    await kv.put(b, 'old');
    const changes = watch(kv, { prefix: 'order/' });
    await kv.put(d, '5');
    const writes = [add(d), put(c, 'new'), { op: 'delete', key: b }, add(a, 2)];
    expect(await send({ if: [{ key: b, absent: true }], do: writes })).toMatchObject({ status: 412 });
    const reply = await send({ do: writes, read: [d, a, b] });
    const [ofD, ofC, , ofA] = (await snapshot(kv, [d, c, b, a])).map((entry) => entry?.version);
    const rows = [{ value: '5' }, { absent: true }, { value: 'old' }];
    expect(reply).toMatchObject({ versions: [ofD, ofC, null, ofA], incrementResults: [6, 2], rows });
    expect(reply).not.toHaveProperty('version');
    const events: string[] = [];
    for await (const change of changes) {
      if (change.type === 'put' && change.value !== '5') events.push(`${change.key} ${change.version}`);
      else if (change.type === 'delete') events.push(change.key);
      if (events.length === 4) break;
    }
    expect(events.sort()).toEqual([`${a} ${ofA}`, b, `${c} ${ofC}`, `${d} ${ofD}`].sort());
    const versions = [];
    for await (const { version } of history(kv, c)) versions.push(version);
    expect(versions).toEqual([ofC]);
  });

  it('reports an unmet condition rather than a failed increment, whichever partition has which', async () => {
    const keys = spreadKeys('priority/', 3);
    for (const checked of keys)
      for (const counter of keys) {
        const body = { if: [{ key: checked, exists: true }], do: [{ ...add(counter), max: 0 }], read: keys };
        expect(await send(body)).toMatchObject({ status: 412, rows: [{ key: checked, absent: true }] });
      }
  });

  it('adds no log entry if it only reads', async () => {
    const keys = spreadKeys('untouched/', 3);
    const sequenceNumbers = async () =>
      Promise.all(keys.map(async (key) => Number((await kv.put(key, '')).version.split('-')[1])));
    // Earlier transactions may still be deleting their commit records.
    await until('consecutive versions around reads', async (observe) => {
      const before = await sequenceNumbers();
      expect(await send({ read: keys })).toMatchObject({ status: 200 });
      expect(await send({ if: keys.map((key) => ({ key, absent: true })) })).toMatchObject({ status: 412 });
      const { after } = observe({ before, after: await sequenceNumbers() });
      return after.every((seq, index) => seq - 1 === before[index]);
    });
  });

  it('can use 128 partitions and 1,000 keys', async () => {
    const tags = spreadKeys('t', 128);
    const keys = Array.from({ length: 1_000 }, (_, index) => `wide/{${tags[index % 128]}}${index}`);
    const { versions } = await send({ do: keys.map((key) => put(key)) });
    expect((await snapshot(kv, keys)).map((entry) => entry?.version)).toEqual(versions);
  });

  const tooWide = spreadKeys('limit/', 129);
  const tooMany = Array.from({ length: 1_001 }, (_, index) => `limit/{${index % 2}}${index}`);
  it.each<[string, object, number, string]>([
    ['writes 129 partitions', { do: tooWide.map((key) => put(key)) }, 400, 'too-many-partitions'],
    ['reads 129 partitions', { read: tooWide }, 400, 'too-many-partitions'],
    ['has 1,001 writes', { do: tooMany.map((key) => put(key)) }, 400, 'malformed-body'],
    [
      'is over 1 MiB',
      { do: tooWide.slice(0, 2).map((key) => put(key, 'x'.repeat(600_000))) },
      413,
      'body-too-large',
    ],
  ])('is rejected as a whole if it %s', async (_name, body, status, code) => {
    expect(await send(body)).toMatchObject({ status, code, applied: 'nothing' });
    expect(await count(kv, { prefix: 'limit/' })).toBe(0);
  });

  it('is rejected as a whole if it reads more than 8 MiB in total', async () => {
    const keys = spreadKeys('large/', 9);
    for (const key of keys) await kv.put(key, 'x'.repeat(1_000_000));
    const reply = await send({ do: [put('large-marker')], read: keys });
    expect(reply).toMatchObject({ status: 413, code: 'body-too-large', applied: 'nothing' });
    expect(await kv.get('large-marker')).toBeUndefined();
    const absent = keys.map((key) => ({ key, absent: true }));
    expect(await send({ if: absent, do: [put('large-marker')] })).toMatchObject({ status: 412 });
    expect(
      await send({ if: keys.map((key) => ({ key, exists: true })), do: [put('large-marker')] }),
    ).toMatchObject({ status: 200 });
    expect(await snapshot(kv, keys.slice(1))).toHaveLength(8);
  });
});

describe('access control of a cross-partition transaction', () => {
  const allowed = spreadKeys('shop/denied/', 3).map((key) => put(key));
  it.each<[string, object]>([
    ['a put', { do: [...allowed, put('prices/1')] }],
    ['a delete', { do: [...allowed, { op: 'delete', key: 'prices/1' }] }],
    ['an increment', { do: [add('prices/1'), ...allowed] }],
    ['an enqueue', { do: [...allowed, { op: 'enqueue', key: '{mails}/', value: '' }] }],
    ['a condition', { if: [{ key: 'secret', absent: true }], do: allowed }],
    ['a read', { do: allowed, read: ['prices/1', 'secret'] }],
  ])('rejects it as a whole if %s is not permitted', async (_name, body) => {
    expect(await send(body, { token: tokens.shop })).toMatchObject({ status: 403, applied: 'nothing' });
    expect(await count(kv, { prefix: 'shop/denied/' })).toBe(0);
  });

  it('records each written key once in the audit log, and the key that was denied', async () => {
    const [a = '', b = ''] = spreadKeys('shop/audited/', 2);
    const as = (id: string) => ({ token: tokens.shop, headers: { 'X-Request-Id': id } });
    await send({ do: [put(a), put('secret')] }, as('denied-transaction'));
    await send({ do: [put(a), { op: 'delete', key: b }], read: ['prices/1'] }, as('allowed-transaction'));
    await until('the audit records', () => auditRecords('allowed-transaction')[1]);
    expect(auditRecords('denied-transaction')).toMatchObject([{ audit: 'denied', key: 'secret' }]);
    expect(auditRecords('allowed-transaction')).toMatchObject([
      { audit: 'allowed', verb: 'write', key: a, status: 200 },
      { audit: 'allowed', verb: 'delete', key: b, status: 200 },
    ]);
  });

  it('applies nothing of the transactions that exceed the rate limit', async () => {
    const keys = spreadKeys('rate/', 5);
    const body = { do: keys.map((key) => add(key)) };
    const replies = await Promise.all(
      Array.from({ length: 30 }, () => send(body, { token: tokens.limited })),
    );
    expect(new Set(replies.map(({ code }) => code))).toEqual(new Set([undefined, 'rate-limited']));
    const committed = replies.filter(({ status }) => status === 200).length;
    expect(await valuesOf(keys)).toEqual(keys.map(() => String(committed)));
  });
});

it('64 clients that read and write the same 10 keys all make progress', async () => {
  const keys = spreadKeys('hot/', 10);
  // After a slow attempt, a conflict on an absent key would leave the outcome unknown.
  for (const key of keys) await client().collection('', json<number>()).put(key, 0);
  const run = async (_: unknown, index: number) => {
    const accounts = client().collection('', json<number>());
    for (let turn = 1; turn <= 5; turn += 1) {
      const [from = '', to = ''] = [keys[index % 10], keys[(index + turn) % 10]];
      await transaction(
        accounts,
        async (t) => {
          const [source, target] = await Promise.all([t.get(from), t.get(to)]);
          t.put(from, (source?.value ?? 0) - index);
          t.put(to, (target?.value ?? 0) + index);
        },
        { timeoutMs: 240_000 },
      );
    }
    return transaction(
      accounts,
      async (t) => {
        let total = 0;
        for (const key of keys) total += (await t.get(key))?.value ?? 0;
        return total;
      },
      { timeoutMs: 240_000 },
    );
  };
  expect(await Promise.all(Array.from({ length: 64 }, run))).toEqual(Array<number>(64).fill(0));
});

describe('a retry of a cross-partition transaction', () => {
  it('is applied once if it is sent to all workers concurrently', async () => {
    const keys = spreadKeys('concurrent/', 3);
    const headers = { 'Idempotency-Key': 'concurrent' };
    const body = { if: keys.map((key) => ({ key, absent: true })), do: keys.map((key) => add(key)) };
    const replies = await Promise.all([0, 1, 2, 0, 1, 2].map((worker) => send(body, { worker, headers })));
    const original = replies.find(({ isReplayed }) => isReplayed === false);
    expect(original).toMatchObject({ status: 200, incrementResults: [1, 1, 1] });
    expect(replies.filter((reply) => reply !== original)).toEqual(
      Array(5).fill({ ...original, isReplayed: true }),
    );
    expect(await send({ do: keys.map((key) => add(key, 2)) }, { headers })).toMatchObject({ status: 422 });
    expect(await valuesOf(keys)).toEqual(['1', '1', '1']);
  });

  it('returns the original response after the primary of its coordinator partition has failed', async () => {
    const keys = spreadKeys('failover/', 6);
    const headers = { 'Idempotency-Key': 'failover' };
    const body = {
      do: [...keys.map((key) => add(key)), { op: 'enqueue', key: '{failover}/', value: '' }],
      read: keys,
    };
    const original = await send(body, { headers });
    const byPartition = (key: string) => partitionOf(Buffer.from(key), partitions);
    const highest = [...keys, '{failover}/'].sort((a, b) => byPartition(b) - byPartition(a))[0] ?? '';
    const { primary } = await get<{ primary: string }>(`/v1/explain/${encodeURIComponent(highest)}`);
    process.kill(await cluster.pidOf(primary), 'SIGKILL');
    const worker = primary === 'worker-1' ? 1 : 0;
    const replay = await until('a definite response', async () => {
      const reply = await send(body, { worker, headers });
      return reply.status < 500 ? reply : undefined;
    });
    expect(replay).toEqual({ ...original, isReplayed: true });
    expect(await valuesOf(keys)).toEqual(keys.map(() => '1'));
    expect(await count(kv, { prefix: '{failover}/' })).toBe(1);
  });
});
