/** Imports through `/v1/import` and through the client, which must agree on the file format. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, jest } from '@jest/globals';
import {
  connect,
  importKeys,
  verifyExport,
  type Fetch,
  type ImportOptions,
} from '../../../client/src/index.js';
import { setThresholds } from '../../../core/performance-thresholds.js';
import { validateResponse, parseProblem } from './openapi-validator.js';
import { RunningApi } from './running-api.js';

const api = new RunningApi({ maxValueBytes: 1_000 });
const client = (fetch?: Fetch) => connect(api.url(''), { fetch });
beforeAll(() => api.start());
afterAll(() => api.stop());
beforeEach(() => api.store.rows.clear());
afterEach(() => setThresholds());

const fileOf = (rows: object[]) => rows.map((row) => `${JSON.stringify(row)}\n`).join('');
const filler = (length: number) => Array.from({ length }, (_, at) => ({ key: `k${at}`, value: 'x' }));
const inSeconds = (seconds: number) => new Date(Date.now() + seconds * 1_000).toISOString();
const storedKeys = () => [...api.store.rows.keys()].filter((key) => !key.startsWith('\0'));

function upload(body: string | Uint8Array, query = ''): Promise<Response> {
  return api.fetch(`/v1/import?${query}`, { method: 'PUT', body });
}

async function ttlOf(key: string): Promise<number | null> {
  const text = (await api.fetch(`/v1/kv/${key}?includeTtl=true`)).headers.get('Kvorum-Expires-In');
  return text === null ? null : Math.ceil(Number(text) / 100) * 100;
}

async function overHttp(rows: object[], { onConflict }: ImportOptions = {}): Promise<object> {
  const response = await upload(fileOf(rows), `partial=true${onConflict ? `&onConflict=${onConflict}` : ''}`);
  const body = JSON.parse(
    Buffer.from(await validateResponse('PUT', '/v1/import', response)).toString(),
  ) as object;
  if ('detail' in body) throw new Error(String(body.detail));
  return body;
}

function overClient(rows: object[], options: ImportOptions = {}): Promise<object> {
  return importKeys(client(), [fileOf(rows)], { partial: true, ...options });
}

describe.each([
  ['HTTP', overHttp],
  ['the client', overClient],
])('an import through %s', (_name, load) => {
  it.each([undefined, 'skip'] as const)(
    'an import honors expiry times with onConflict=%s',
    async (onConflict) => {
      const rows = [
        { key: 'ttl', value: '', ttl: 590 },
        { key: 'at', value: '', expiresAt: inSeconds(290) },
        { key: 'earlier-at', value: '', ttl: 590, expiresAt: inSeconds(290) },
        { key: 'earlier-ttl', value: '', ttl: 290, expiresAt: inSeconds(590) },
        { key: 'permanent', value: '', version: '7-1' },
        { key: '{t}expired', value: '', ttl: 590, expiresAt: inSeconds(-1) },
      ];
      expect(await load(rows, { onConflict })).toMatchObject({ rows: 5, expired: 1 });
      expect(await Promise.all(storedKeys().map(ttlOf))).toEqual([600, 300, 300, 300, null]);
    },
  );

  it('an import honors the `ifAbsent`, `ifMatch` and `ttl` fields of each row', async () => {
    const { version } = await client().put('a', 'old', { ttl: 590 });
    const rows = [
      { key: 'a', value: 'ignored', ifAbsent: true },
      { key: 'a', value: 'new', ifMatch: version, ttl: 'keep' },
      { key: 'a', deleted: true, ifMatch: version },
    ];
    expect(await load(rows)).toMatchObject({ rows: 1, conflicts: 2 });
    expect([(await client().get('a'))?.value, await ttlOf('a')]).toEqual(['new', 600]);
  });

  it('an import that fails partway reports the invalid line number and how many rows were stored', async () => {
    setThresholds({ importChunkBytes: 20_000 });
    const failure = await load([...filler(1_200), { key: 'large', value: 'x'.repeat(1_001) }]).catch(String);
    const stored = storedKeys().length;
    expect(stored).toBeGreaterThan(0);
    expect(failure).toMatch(new RegExp(`line 1201: .* ${stored} rows were stored.*lines 1 to ${stored}\\b`));
    expect(failure).not.toContain('Nothing');
  });

  it('an import counts a conflict if the worker retries a deletion whose condition is not met', async () => {
    await client().put('a', 'value');
    jest.spyOn(api.store, 'write').mockImplementationOnce((_, done) => done({ type: 'unknown', reason: '' }));
    const rows = [{ key: 'a', deleted: true, ifMatch: '1-1' }];
    expect(await load(rows)).toMatchObject({ conflicts: 1 });
  });
});

describe('an invalid import file of up to 8 MiB', () => {
  const row = '{"key":"a","value":"x"}\n';
  it.each([
    ['Latin-1 text', '{"key":"\xe4","value":"x"}', 'invalid UTF-8'],
    ['a truncated UTF-8 sequence', '{"key":"b","value":"x"}\xc3', 'invalid UTF-8'],
    ['an unpaired surrogate', '{"key":"\\ud800","value":"x"}', 'surrogate'],
    ['a row of a Consul export', '{"key":"b","flags":0,"value":"aGk="}', 'unknown field "flags"'],
    ['a row of a listing', '{"key":"b","value":"","expiresIn":5}', 'unknown field "expiresIn"'],
    ['a field from the prototype', '{"key":"b","value":"","__proto__":{}}', 'unknown field "__proto__"'],
    ['a deletion with a value', '{"key":"b","deleted":true,"value":""}', 'unknown field "value"'],
    ['a string for a flag', '{"key":"b","deleted":"true"}', 'deleted must be'],
    ['two values', '{"key":"b","value":"","valueBase64":""}', 'valueBase64'],
    ['invalid base64', '{"key":"b","valueBase64":"a"}', 'valueBase64'],
    ['a TTL of zero', '{"key":"b","value":"","ttl":0}', 'ttl must be'],
    ['a time without a zone', '{"key":"b","value":"","expiresAt":"2030-01-01T00:00:00"}', 'expiresAt'],
    ['a date that does not exist', '{"key":"b","value":"","expiresAt":"2030-02-30T00:00:00Z"}', 'expiresAt'],
    ['an array', '[]', 'not a JSON object'],
    ['half a line', '{"key":"b","va', 'not a JSON object'],
    ['no trailer', '', 'truncated'],
    ['a wrong row count', '{"end":true,"rows":2}', 'says 2'],
    ['an unknown field in the trailer', '{"end":true,"rows":1,"key":"b"}', 'unknown field "key"'],
  ])('with %s is rejected by the worker and the client', async (_name, line, text) => {
    const file = Buffer.from(row + line, 'latin1');
    const problem = await parseProblem('PUT', '/v1/import', await upload(file));
    expect(problem).toMatchObject({ code: 'invalid-import', applied: 'nothing' });
    const byteByByte = [...file].map((byte) => Uint8Array.of(byte));
    for (const message of [problem.detail, await verifyExport(byteByByte).catch(String)]) {
      expect(message).toContain('line 2');
      expect(message).toContain(text);
    }
    expect(storedKeys()).toEqual([]);
  });

  it('is rejected without storing any of its 5,000 valid rows', async () => {
    const problem = await parseProblem('PUT', '/v1/import', await upload(fileOf(filler(5_000))));
    expect([problem.applied, storedKeys()]).toEqual(['nothing', []]);
  });
});

describe('importKeys', () => {
  it('does not apply a row twice when it retries a request', async () => {
    let isFirst = true;
    const lossy: Fetch = async (url, init) => {
      const response = await fetch(url, init);
      if (!isFirst || !url.includes('/v1/import')) return response;
      isFirst = false;
      for (const key of ['a', 'b']) await client().put(key, 'newer');
      throw new Error('connection reset');
    };
    const rows = [
      { key: 'a', value: 'imported' },
      { key: 'b', value: 'imported', expiresAt: inSeconds(600) },
    ];
    expect(await importKeys(client(lossy), [fileOf(rows)], { partial: true })).toMatchObject({ rows: 2 });
    for (const key of ['a', 'b']) expect((await client().get(key))?.value).toBe('newer');
  });

  it('takes the line and the cause of a failure from the fields of the error, not from its text', async () => {
    const reworded: Fetch = async (url, init) => {
      const response = await fetch(url, init);
      if (response.ok) return response;
      return Response.json({ ...((await response.json()) as object), detail: 'Reworded.' }, { status: 400 });
    };
    const file = fileOf([...filler(1_001), { key: 'large', value: 'x'.repeat(1_001) }]);
    const imported = importKeys(client(reworded), [file], { partial: true });
    await expect(imported).rejects.toThrow(/^line 1002: [^:]*bytes.*"large"/);
  });

  it('rejects a row whose key is outside the collection being imported into', async () => {
    const imported = importKeys(client().collection('users/'), [fileOf(filler(1))], { partial: true });
    await expect(imported).rejects.toMatchObject({ code: 'invalid-export', applied: 'nothing' });
  });

  it('reports which rows were stored when its input stream fails', async () => {
    function* source() {
      yield fileOf(filler(1_001));
      throw new Error('disk error');
    }
    await expect(importKeys(client(), source())).rejects.toThrow(/disk error.* 1000 rows were stored/);
    expect(storedKeys()).toHaveLength(1_000);
  });
});

describe('verifyExport', () => {
  it('reports keys that are missing, have a different value or have lost their TTL, and skips expired rows', async () => {
    await overHttp(['same', 'different', 'permanent'].map((key) => ({ key, value: 'x' })));
    await overHttp([{ key: 'expiring', value: 'x', ttl: 600 }]);
    const rows = [
      { key: 'same', valueBase64: btoa('x') },
      { key: 'absent', value: 'x' },
      { key: 'different', value: 'y' },
      ...['permanent', 'expiring'].map((key) => ({ key, value: 'x', expiresAt: inSeconds(600) })),
      { key: 'expired', value: 'x', expiresAt: inSeconds(-1) },
    ];
    const found: string[][] = [];
    const options = {
      partial: true,
      against: client(),
      onDifference: (...each: string[]) => found.push(each),
    };
    expect(await verifyExport([fileOf(rows)], options)).toEqual({ rows: 6, expired: 1, different: 3 });
    expect(found).toEqual(['absent', 'different', 'permanent'].map((name) => [name, name]));
  });
});

it.each([1, 2 ** 23])(
  'a retried import does not overwrite later rows with earlier ones (chunks of %i bytes)',
  async (importChunkBytes) => {
    setThresholds({ importChunkBytes });
    const body = fileOf([
      { key: 'a', deleted: true },
      { key: 'a', value: 'first', ifMatch: '*' },
      { key: 'a', value: 'last' },
    ]);
    const headers = { 'Idempotency-Key': `no-op-${importChunkBytes}` };
    for (let attempt = 0; attempt < 2; attempt += 1) {
      const response = await api.fetch('/v1/import?partial=true', { method: 'PUT', body, headers });
      expect(await response.json()).toEqual({ rows: 2, conflicts: 1 });
      expect((await client().get('a'))?.value).toBe('last');
    }
  },
);

it('an import with onConflict=overwrite replaces an existing key even if only its TTL differs', async () => {
  const kinds = [{}, { ttl: 600 }];
  for (const before of kinds)
    for (const after of kinds) {
      await overHttp([{ key: '{t}k', value: 'x', ...before }]);
      const replace = () => overHttp([{ key: '{t}k', value: 'x', ...after }], { onConflict: 'overwrite' });
      expect(await replace()).toMatchObject({ replaced: before === after ? 0 : 1 });
      expect(await replace()).toMatchObject({ unchanged: 1 });
    }
});
