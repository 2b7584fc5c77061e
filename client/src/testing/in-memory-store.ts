/**
 * In-memory implementation of the HTTP API. Handles single-key requests, and delegates the others to
 * `in-memory-multi-key.ts`.
 */
import type { FetchInit, FetchResponse } from '../transport/fetch.js';
import { readPastVersion } from './in-memory-history.js';
import { multiKeyHandlers } from './in-memory-multi-key.js';
import {
  okResponse,
  toBytes,
  validateKey,
  computeIncrement,
  problemResponse,
  valueResponse,
  type FakeHttpResponse,
} from './in-memory-responses.js';
import { enqueueJob, releaseJob } from './in-memory-queue.js';
import { idempotencyScope } from './in-memory-transaction.js';
import { FakeStoreTable } from './in-memory-table.js';
import { checkArguments } from '../arguments.js';
import {
  expiryAfterWrite,
  validateExpiry,
  extendTtl,
  findFailedPrecondition,
  buildRow,
  type FakeStoreWrite,
} from './in-memory-write.js';

/** A stored response. `transaction` is the request body of a transaction, whose idempotency key the caller can set. */
type RecordedResponse = FakeHttpResponse & { transaction: string | undefined };

const maxValueBytes = 2 ** 20;
const maxResponses = 10_000;

/**
 * In-memory fake of a cluster, for tests. Use it instead of {@link memoryStore} to share data between several
 * clients or to inject network failures.
 */
export class MemoryStore {
  private readonly table = new FakeStoreTable();
  /** Idempotency records: responses by idempotency key. */
  private readonly responses = new Map<string, RecordedResponse>();

  constructor() {
    checkArguments(arguments, {});
  }

  /**
   * A `fetch` replacement that serves requests from memory. Wrap it in a function that sometimes fails to
   * test an application's error handling.
   *
   * @param address - The request URL. Its host is ignored.
   * @param init - The request's method, headers and body.
   * @returns The response. API errors are returned as error responses, not thrown.
   * @example
   * const store = new MemoryStore();
   * const kv = connect('http://memory', { fetch: store.fetch });
   */
  readonly fetch = async (address: string, init: FetchInit): Promise<FetchResponse> => {
    const url = new URL(address);
    const { status, headers = {}, body = new Uint8Array() } = await this.handleRequest(url, init);
    return {
      status,
      headers: { get: (name: string) => headers[name.toLowerCase()] ?? null },
      arrayBuffer: () => Promise.resolve(body.slice().buffer),
    };
  };

  private handleRequest(url: URL, init: FetchInit): FakeHttpResponse | Promise<FakeHttpResponse> {
    const idempotencyKey = init.headers['Idempotency-Key'];
    if (idempotencyKey === undefined) return this.route(url, init);
    const transaction = url.pathname === '/v1/txn' ? String(init.body) : undefined;
    const name = [idempotencyKey, ...(transaction === undefined ? [] : idempotencyScope(transaction))].join(
      '\0',
    );
    const earlier = this.responses.get(name);
    if (earlier !== undefined) {
      if (earlier.transaction === transaction) return earlier;
      return problemResponse(
        'idempotency-key-reused',
        'The idempotency key was used for a different request.',
      );
    }
    const response = this.route(url, init);
    const record = (done: FakeHttpResponse) => {
      // A claim that found no job has applied nothing.
      const isEmptyClaim = response instanceof Promise && done.status === 204;
      if (done.status < 300 && !isEmptyClaim) this.recordResponse(name, { ...done, transaction });
      return done;
    };
    return response instanceof Promise ? response.then(record) : record(response);
  }

  private route(url: URL, init: FetchInit): FakeHttpResponse | Promise<FakeHttpResponse> {
    const path = multiKeyHandlers[url.pathname];
    if (path !== undefined) return path(this.table, url.searchParams, init);
    if (url.pathname !== '/v1/kv') return problemResponse('unknown-path', 'Path not found.');
    const key = url.searchParams.get('key') ?? '';
    const problem = validateKey(key);
    if (problem !== undefined) return problem;
    const version = url.searchParams.get('version');
    if (version !== null) return readPastVersion(this.table, key, version);
    return init.method === 'GET' ? this.read(key, url.searchParams) : this.write(key, url.searchParams, init);
  }

  private read(key: string, parameters: URLSearchParams): FakeHttpResponse {
    const row = this.table.get(key);
    if (row === undefined) return problemResponse('key-not-found', 'Key not found.');
    const response = valueResponse(row);
    if (parameters.get('includeTtl') !== 'true' || row.expiresAtMs === Infinity) return response;
    const seconds = ((row.expiresAtMs - performance.now()) / 1_000).toFixed(3);
    return { ...response, headers: { ...response.headers, 'kvorum-expires-in': seconds } };
  }

  private write(key: string, parameters: URLSearchParams, init: FetchInit): FakeHttpResponse {
    const { method, headers, body = '' } = init;
    const row = this.table.get(key);
    const write = parseWrite(key, parameters, init);
    const problem = validateExpiry(write, 'malformed-query');
    if (problem !== undefined) return problem;
    const unmet = findFailedPrecondition(write, row);
    if (unmet !== undefined) return problemResponse('precondition-failed', unmet, row?.version);
    if (method === 'POST') return this.post(write, parameters, init);
    if (method === 'DELETE' && row === undefined) return problemResponse('key-not-found', 'Key not found.');
    const value = toBytes(body);
    if (value.length > maxValueBytes) {
      return problemResponse('value-too-large', `The value exceeds ${maxValueBytes} bytes.`);
    }
    const version = this.table.nextVersion();
    if (method === 'DELETE') {
      this.table.delete(key, version);
      return { status: 204, headers: { 'kvorum-version': version } };
    }
    const contentType = headers['Content-Type'] ?? '';
    this.table.put(key, { value, contentType, version, expiresAtMs: expiryAfterWrite(write, row) });
    return { status: row === undefined ? 201 : 200, headers: { etag: `"${version}"` } };
  }

  /** Performs a POST: an enqueue, a release, a renewal or an increment. */
  private post(write: FakeStoreWrite, parameters: URLSearchParams, init: FetchInit): FakeHttpResponse {
    const { key } = write;
    const row = this.table.get(key);
    if (parameters.has('enqueue')) return enqueueJob(this.table, key, parameters, init);
    if (parameters.has('release')) return releaseJob(this.table, key, parameters);
    if (write.op === 'renew' && row !== undefined) {
      return okResponse({ key, version: row.version, ...extendTtl(row, Number(write.ttl)) }, row.version);
    }
    const [by = 0, min = null, max = null] = ['increment', 'min', 'max'].map((name) => {
      const text = parameters.get(name);
      return text === null ? null : Number(text);
    });
    if (![by, min ?? 0, max ?? 0].every(Number.isSafeInteger)) {
      return problemResponse('malformed-query', 'increment, min and max must be integers.');
    }
    const number = computeIncrement(row, { by: by ?? 0, min, max });
    if (typeof number !== 'number') return number;
    const version = this.table.nextVersion();
    this.table.put(key, buildRow({ ...write, value: String(number) }, version, row));
    return okResponse({ key, value: number, version }, version);
  }

  private recordResponse(name: string, response: RecordedResponse): void {
    this.responses.set(name, response);
    const [oldest = ''] = this.responses.keys();
    if (this.responses.size > maxResponses) this.responses.delete(oldest);
  }
}

/** Returns a single-key request in the form of a batch operation. */
function parseWrite(
  key: string,
  parameters: URLSearchParams,
  { method, headers }: FetchInit,
): FakeStoreWrite {
  const ttl = parameters.get('renew') ?? parameters.get('ttl') ?? undefined;
  return {
    op: ['renew', 'increment'].find((name) => parameters.has(name)) ?? method.toLowerCase(),
    key,
    ifMatch: headers['If-Match']?.replaceAll('"', ''),
    ifAbsent: headers['If-None-Match'] !== undefined,
    ttl: ttl === undefined || ttl === 'keep' ? ttl : Number(ttl),
  };
}
