/** Helpers for requests with JSON responses, and for the JSON representation of values. */
import type { Collection } from '../collection.js';
import { InvalidRequestError, invalidRequestError } from '../errors.js';
import type { ParsedResponse } from './response.js';
import type { HttpCollection } from '../http-collection.js';
import type { TransportCall, CallOptions } from './transport.js';
import { lenientDecoder } from '../utf8.js';

/** An entry in JSON. Text is stored in `value`, and binary data in `valueBase64`. */
export interface JsonRow {
  key: string;
  value?: string;
  valueBase64?: string;
  contentType?: string;
  version?: string;
}

export interface JsonRequest extends Omit<TransportCall, 'body' | 'read'> {
  /** Request body, sent as JSON. */
  content?: object;
  /** Request body in NDJSON, sent instead of `content`. */
  lines?: string;
  /** Name of a field that every successful response contains. */
  field: string;
  /**
   * Hook that can replace a response after its JSON body has been parsed. `isUncertain` is true if an earlier
   * attempt may have been applied, and `attempts` is the number of earlier attempts.
   */
  review?: (response: ParsedResponse, body: object, isUncertain: boolean, attempts: number) => ParsedResponse;
}

/**
 * Returns the failure that replaces the success of a retry that deleted an absent key. Such a deletion is not
 * recorded, so a delayed earlier attempt could still delete keys that the caller writes next.
 */
export function unrecordedRetry(response: ParsedResponse): ParsedResponse {
  const detail = 'A deletion found no key.';
  return { ...response, code: 'outcome-unknown', detail, applied: 'unknown' };
}

/** The result of a batch operation that could not be executed. */
interface FailedResult {
  status: number;
  code?: string;
  detail?: string;
}

/** Returns the implementation behind a collection. Throws if it was not created by `connect`. */
export function asHttpCollection<Value>(collection: Collection<Value>): HttpCollection<Value> {
  if ('transport' in collection) return collection as HttpCollection<Value>;
  throw invalidRequestError('Expected a collection created by connect()');
}

/** Query parameters by name. Those that are undefined are not sent. */
export type Query = Record<string, string | undefined>;

/** Builds a request target from a path and query parameters, omitting undefined ones. */
export function buildRequestTarget(path: string, parameters: Query): string {
  try {
    const given = Object.entries(parameters).flatMap(([name, text]) =>
      text === undefined ? [] : `${name}=${encodeURIComponent(text)}`,
    );
    return `${path}?${given.join('&')}`;
  } catch (cause) {
    const message = 'A parameter contains an unpaired surrogate';
    throw new InvalidRequestError(message, { code: 'malformed-request', applied: 'nothing', cause });
  }
}

/** Sends a request and returns the parsed JSON response. Throws a `KvorumError` on failure. */
export async function requestJson<Answer>(
  store: HttpCollection<unknown>,
  { content, lines, field, review, ...call }: JsonRequest,
): Promise<Answer> {
  let parsed: Record<string, unknown> = {};
  const classify = (response: ParsedResponse): ParsedResponse => {
    if (response.status === 200)
      return { ...response, code: parsed[field] === undefined ? 'unexpected-response' : 'done' };
    // Other operations in the batch may have succeeded, so the overall outcome is unknown.
    const { results } = parsed as { results?: FailedResult[] };
    const failed = results?.find(({ status }) => status === response.status);
    if (failed === undefined) return response;
    return { ...response, code: failed.code ?? '', detail: failed.detail ?? '', applied: 'unknown' };
  };
  const read = (response: ParsedResponse, isUncertain: boolean, attempts: number): ParsedResponse => {
    parsed = parseObject(response.body);
    const classified = classify(response);
    return review?.(classified, parsed, isUncertain, attempts) ?? classified;
  };
  const type = lines === undefined ? 'application/json' : 'application/x-ndjson';
  const body = lines ?? (content && JSON.stringify(content));
  const sent = body === undefined ? {} : { body, headers: { 'Content-Type': type, ...call.headers } };
  await store.send({ ...call, ...sent, read });
  return parsed as Answer;
}

/** Sends a GET request and returns the parsed JSON response, which must contain `field`. */
export function getJson<Answer>(
  store: HttpCollection<unknown>,
  path: string,
  query: Query,
  field: string,
  callOptions: CallOptions,
): Promise<Answer> {
  const target = buildRequestTarget(path, query);
  return requestJson(store, { ...callOptions, method: 'GET', target, field });
}

/** Yields the elements of the list `field` of a paginated GET response. Pages are fetched on demand. */
export async function* fetchPaginatedRows<Item>(
  store: HttpCollection<unknown>,
  path: string,
  query: Query,
  field: string,
  callOptions: CallOptions,
): AsyncGenerator<Item, void, undefined> {
  let { after } = query;
  do {
    const page = await getJson<Record<string, unknown>>(store, path, { ...query, after }, field, callOptions);
    yield* page[field] as Item[];
    after = page.nextAfter as string | undefined;
  } while (after !== undefined);
}

function parseObject(body: Uint8Array): Record<string, unknown> {
  try {
    return (JSON.parse(lenientDecoder.decode(body)) ?? {}) as Record<string, unknown>;
  } catch {
    return {};
  }
}

/** Encodes a value as the `value` or `valueBase64` and `contentType` fields of a JSON row. */
export async function encodeRowValue<Value>(
  store: HttpCollection<Value>,
  value: Value,
): Promise<Pick<JsonRow, 'value' | 'valueBase64' | 'contentType'>> {
  const encoded = await store.encodeValue(value);
  const { contentType } = store.codec;
  return typeof encoded === 'string'
    ? { value: encoded, contentType }
    : { valueBase64: encoded.toBase64(), contentType };
}

/**
 * Decodes the value in a row of a JSON response with the collection's codec. `row.key` is used only in error
 * messages, and must include the collection's prefix.
 */
export function decodeRowValue<Value>(store: HttpCollection<Value>, row: Partial<JsonRow>): Promise<Value> {
  return store.decodeValue(rowValueBytes(row), row.key?.slice(store.prefix.length));
}

/** Returns the stored bytes of a row. */
export function rowValueBytes({ value, valueBase64 = '' }: Partial<JsonRow>): Uint8Array {
  return value === undefined ? Uint8Array.fromBase64(valueBase64) : new TextEncoder().encode(value);
}
