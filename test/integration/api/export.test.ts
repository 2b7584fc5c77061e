/** Exports and listings with expiry times, including keys that change while they are read. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { connect, exportKeys, importKeys } from '../../../client/src/index.js';
import type { ExportRow } from '../../../client/src/operations/export-format.js';
import type { RangeQuery, RangeResult } from '../../../core/protocol/model/range-query.js';
import { enableAllRules } from '../../../core/safety-rules.js';
import { validateResponse } from './openapi-validator.js';
import { MemoryStore } from './memory-store.js';
import { RunningApi } from './running-api.js';

/** Lets a test change keys between the listing of the values and the next read. */
class RacingStore extends MemoryStore {
  afterListing: (() => Promise<unknown>) | null = null;

  override list(query: RangeQuery, done: (result: RangeResult) => void): void {
    const { afterListing } = this;
    this.afterListing = null;
    super.list(query, (result) => void Promise.resolve(afterListing?.()).then(() => done(result)));
  }
}

const store = new RacingStore();
const api = new RunningApi({}, { store });
const client = () => connect(api.url(''));
beforeAll(() => api.start());
afterAll(() => api.stop());
beforeEach(() => store.rows.clear());
afterEach(enableAllRules);

async function exportText(query = ''): Promise<string> {
  return (await api.fetch(`/v1/export?${query}`)).text();
}

async function exportRows(query = ''): Promise<ExportRow[]> {
  const lines = (await exportText(query)).trim().split('\n');
  return lines.slice(0, -1).map((line) => JSON.parse(line) as ExportRow);
}

async function seed(): Promise<void> {
  const kv = client();
  await kv.put('{t}z', 'o', { ttl: 600 });
  await kv.put('{t}a', 'd', { ttl: 900 });
  await kv.put('was-expiring', 'old', { ttl: 600 });
  await kv.put('was-expiring', 'permanent');
}

describe('an export', () => {
  it('includes expiring keys with their expiry time', async () => {
    const earliest = Date.now() + 600_000;
    await seed();
    const [permanent, , expiring] = await exportRows();
    expect(Object.keys(permanent ?? {})).toEqual(['key', 'value', 'contentType', 'version']);
    expect(expiring?.ttl).toBeLessThanOrEqual(600);
    expect(Date.parse(expiring?.expiresAt ?? '')).toBeGreaterThanOrEqual(earliest);
    expect(Date.parse(expiring?.expiresAt ?? '')).toBeLessThanOrEqual(Date.now() + 600_002);
  });

  it('omits expiring keys on request, and reports how many it omitted', async () => {
    await seed();
    expect(await exportText('omitExpiring=true')).toMatch(
      /^\{"key":"was-expiring".*\n\{"end":true,"rows":1,"omitted":2\}\n$/,
    );
  });

  it('returns the same rows when it is fetched page by page', async () => {
    await seed();
    const rows: ExportRow[] = [];
    for (let after: string | undefined = ''; after !== undefined;) {
      const response = await api.fetch(`/v1/export?limit=1${after && `&after=${encodeURIComponent(after)}`}`);
      const body = Buffer.from(await validateResponse('GET', '/v1/export', response)).toString();
      const page = JSON.parse(body) as { keys: ExportRow[]; nextAfter?: string };
      rows.push(...page.keys);
      after = page.nextAfter;
    }
    const summary = (all: ExportRow[]) => all.map((row) => [row.key, 'expiresAt' in row]);
    expect(summary(rows)).toEqual(summary(await exportRows()));
  });

  it('keeps expiry times when it is made with the client library', async () => {
    await seed();
    const before = await exportRows();
    const file: string[] = [];
    for await (const chunk of exportKeys(client())) file.push(chunk);
    store.rows.clear();
    expect(await importKeys(client(), file)).toMatchObject({ rows: 3, expired: 0 });
    const after = await exportRows();
    expect(after.map((row) => [row.key, row.value])).toEqual(before.map((row) => [row.key, row.value]));
    expect(after[2]?.ttl).toBeLessThanOrEqual(600.01);
    expect(after[2]?.ttl).toBeGreaterThan(300);
  });

  it('preserves the delivery delay of a queued job, but exports a claimed job as unclaimed', async () => {
    const claim = () => api.fetch('/v1/claim?prefix={q}/', { method: 'POST' });
    const notBefore = new Date(Date.now() + 600_000).toISOString();
    const rows = [
      { key: '{q}/0000000000000001', value: 'delayed', notBefore, ttl: 900 },
      { key: '{q}/0000000000000002', value: 'claimed' },
    ];
    await importKeys(
      client(),
      rows.map((row) => `${JSON.stringify(row)}\n`),
      { partial: true },
    );
    expect(await (await claim()).json()).toMatchObject({ value: 'claimed' });
    const file = await exportText();
    store.rows.clear();
    await importKeys(client(), [file]);
    expect(await (await claim()).json()).toMatchObject({ value: 'claimed' });
    expect((await claim()).status).toBe(204);
    const [delayed, claimed] = await exportRows();
    expect(Date.parse(delayed?.notBefore ?? '')).toBeGreaterThanOrEqual(Date.parse(notBefore));
    expect(delayed).toHaveProperty('ttl');
    expect(claimed).not.toHaveProperty('notBefore');
  });

  it('is delivered by the client library in chunks of bounded byte size', async () => {
    const row = { version: { epoch: 3, seq: 1 }, contentType: '', value: Buffer.alloc(600_000, 'x') };
    for (const key of ['a', 'b', 'c']) store.rows.set(key, row);
    const lengths: number[] = [];
    for await (const chunk of exportKeys(client())) lengths.push(chunk.length);
    expect(lengths).toHaveLength(4);
    expect(Math.max(...lengths)).toBeLessThan(2 ** 20);
  });
});

describe.each([
  ['an export', () => exportRows(), 'ttl'],
  [
    'a listing with includeTtl=true',
    async () =>
      ((await (await api.fetch('/v1/keys?includeTtl=true&values=true')).json()) as { keys: object[] }).keys,
    'expiresIn',
  ],
])('%s of a key that changes while it is read', (_name, read, field) => {
  const expiring = { [field]: expect.any(Number) as unknown };
  beforeEach(() => client().put('a', 'old', { ttl: 600 }));

  it.each([
    ['overwritten', () => client().put('a', 'new')],
    ['deleted', () => client().delete('a')],
  ])('returns the listed value with its TTL if the key is then %s', async (_change, change) => {
    store.afterListing = change;
    expect(await read()).toMatchObject([{ value: 'old', ...expiring }]);
  });

  it('returns no TTL for a permanent value that is then overwritten with a TTL', async () => {
    await client().put('a', 'permanent');
    store.afterListing = () => client().put('a', 'new', { ttl: 600 });
    const [row] = await read();
    expect(row).toMatchObject({ value: 'permanent' });
    expect(row).not.toHaveProperty(field);
  });
});
