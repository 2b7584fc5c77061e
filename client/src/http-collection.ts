/** Implements `Collection` on top of the HTTP transport. */
import { callOptionTypes, checkArguments, writeOptionTypes, rejectArgument } from './arguments.js';
import type { Codec } from './codecs.js';
import type {
  Collection,
  DeleteOptions,
  Entry,
  GetOptions,
  PutOptions,
  WriteResult,
  UpdateOptions,
} from './collection.js';
import { ConflictError, InvalidValueError, KvorumError, invalidRequestError } from './errors.js';
import type { ParsedResponse } from './transport/response.js';
import { isNewerVersion, SessionVersionTracker } from './transport/session-versions.js';
import { sleep } from './transport/timeout.js';
import { createTimeoutCountdown, type TransportCall, type Transport } from './transport/transport.js';

const conflictPauseMs = 20;
const getOptionTypes = {
  ...callOptionTypes,
  consistency: ['"linearizable"', '"eventual"'],
  minVersion: 'string',
  version: 'string',
} as const;
const putOptionTypes = { ...callOptionTypes, ...writeOptionTypes };
const deleteOptionTypes = { ...callOptionTypes, ifMatch: 'version' } as const;

export class HttpCollection<Value> implements Collection<Value> {
  constructor(
    readonly transport: Transport,
    readonly prefix: string,
    readonly codec: Codec<Value>,
    readonly sessionVersions?: SessionVersionTracker,
  ) {}

  async get(key: string, options: GetOptions = {}): Promise<Entry<Value> | undefined> {
    checkArguments(arguments, { key: 'string', options: getOptionTypes });
    const keyTarget = this.keyTarget(key);
    const { version: pastVersion, consistency, minVersion, ...callOptions } = options;
    const isPast = pastVersion !== undefined;
    if (isPast && (consistency ?? minVersion) !== undefined)
      rejectArgument('version cannot be combined with consistency or minVersion');
    const query = isPast
      ? `&version=${encodeURIComponent(pastVersion)}`
      : this.consistencyQuery(keyTarget, { consistency, minVersion });
    const call = { ...callOptions, method: 'GET', target: keyTarget + query } as const;
    const { status, version = '', body } = await (isPast ? this.send(call) : this.sendForKey(call));
    if (status === 404) return undefined;
    return { key, value: await this.decodeValue(body, key), version };
  }

  async put(key: string, value: Value, options: PutOptions = {}): Promise<WriteResult> {
    checkArguments(arguments, { key: 'string', value: 'any', options: putOptionTypes });
    const call = this.buildWriteCall('PUT', key, options);
    call.body = await this.encodeValue(value);
    call.headers = { 'Content-Type': this.codec.contentType, ...call.headers };
    const { version = '' } = await this.sendForKey(call);
    return { key, version };
  }

  async delete(key: string, options: DeleteOptions = {}): Promise<WriteResult | undefined> {
    checkArguments(arguments, { key: 'string', options: deleteOptionTypes });
    const call = this.buildWriteCall('DELETE', key, options);
    const { status, version = '' } = await this.sendForKey(call);
    if (status === 404) return undefined;
    return { key, version };
  }

  async update(
    key: string,
    change: (value: Value | undefined) => Value | undefined | Promise<Value | undefined>,
    options: UpdateOptions = {},
  ): Promise<Entry<Value> | undefined> {
    checkArguments(arguments, {
      key: 'string',
      change: 'function',
      options: { ...callOptionTypes, ttl: 'number' },
    });
    const { signal, timeoutMs = this.transport.options.timeoutMs, ttl } = options;
    const remainingMs = createTimeoutCountdown(timeoutMs, false);
    for (;;) {
      const callOptions = () => ({ signal, timeoutMs: Math.max(0, remainingMs()) });
      const found = await this.get(key, { ...callOptions(), consistency: 'linearizable' });
      const value = await change(found?.value);
      if (value === undefined) return found;
      const condition = found === undefined ? { ifAbsent: true } : { ifMatch: found.version };
      const keepsExpiry = found !== undefined && ttl === undefined;
      const expiry = keepsExpiry ? ({ ttl: 'keep' } as const) : { ttl };
      try {
        const { version } = await this.put(key, value, { ...callOptions(), ...condition, ...expiry });
        return { key, value, version };
      } catch (error) {
        const pauseMs = Math.random() * conflictPauseMs;
        if (!(error instanceof ConflictError) || pauseMs >= remainingMs()) throw error;
        await sleep(pauseMs, signal);
      }
    }
  }

  collection(prefix: string): Collection<Value>;
  collection<Other>(prefix: string, codec: Codec<Other>): Collection<Other>;
  collection(prefix: string, codec: Codec<unknown> = this.codec): Collection<unknown> {
    checkArguments(arguments, { prefix: 'string', codec: ['Codec', 'undefined'] });
    return new HttpCollection(this.transport, this.prefix + prefix, codec, this.sessionVersions);
  }

  session(): Collection<Value> {
    checkArguments(arguments, {});
    return new HttpCollection(this.transport, this.prefix, this.codec, new SessionVersionTracker());
  }

  /**
   * Sends a request that may read or write any keys. In a session, the next read of each key then goes to the
   * primary, even if the request failed.
   */
  send(call: TransportCall): Promise<ParsedResponse> {
    return this.transport.send(call).finally(() => this.sessionVersions?.invalidate());
  }

  /**
   * Sends a request that reads or writes only the current version of the key in its target.
   *
   * If this collection is a read-your-writes session, the key's version in the response is recorded for later
   * reads. A failed write may still have been applied with an unknown version, so the next read of that key
   * is sent to the primary.
   */
  async sendForKey(call: TransportCall): Promise<ParsedResponse> {
    // Strip the query parameters that follow the key.
    const key = this.sessionVersions === undefined ? '' : call.target.replace(/&.*/, '');
    const startedAt = this.sessionVersions?.clock ?? 0;
    try {
      const response = await this.transport.send(call);
      this.sessionVersions?.record(key, response.version ?? '', startedAt);
      return response;
    } catch (error) {
      if (call.method !== 'GET') this.sessionVersions?.record(key, '', startedAt);
      throw error;
    }
  }

  /** Returns the query parameters that determine which replicas may serve a read. */
  private consistencyQuery(key: string, { consistency, minVersion }: GetOptions): string {
    const known = this.sessionVersions?.versionOf(key);
    if (consistency === 'linearizable' || known === '') return '';
    const isAhead = known === undefined || (minVersion !== undefined && isNewerVersion(minVersion, known));
    const version = isAhead ? minVersion : known;
    const isEventual =
      consistency === 'eventual' || (this.sessionVersions !== undefined && version === undefined);
    return (
      (version === undefined ? '' : `&minVersion=${encodeURIComponent(version)}`) +
      (isEventual ? '&consistency=eventual' : '')
    );
  }

  /** Returns the request for a put or delete, without its body. */
  buildWriteCall(method: 'PUT' | 'DELETE', key: string, options: PutOptions): TransportCall {
    const { ifAbsent, ifMatch, ttl, ...callOptions } = options;
    const headers: Record<string, string> = {};
    const hasVersionCondition = ifMatch !== undefined && ifMatch !== '*';
    if (ifMatch !== undefined) headers['If-Match'] = hasVersionCondition ? `"${ifMatch}"` : '*';
    if (ifAbsent === true) headers['If-None-Match'] = '*';
    const ttlQuery = ttl === undefined ? '' : `&ttl=${ttl}`;
    const target = this.keyTarget(key) + ttlQuery;
    return { ...callOptions, method, target, headers, hasVersionCondition };
  }

  /**
   * Returns the URL path and query for requests about `key`. The key is passed as a query parameter, because
   * URL normalization would alter a key such as `a/../b` in the path.
   */
  keyTarget(key: string): string {
    // JavaScript callers can pass other types, which would be coerced to keys such as `undefined`.
    if (typeof key === 'string') {
      try {
        return `/v1/kv?key=${encodeURIComponent(this.prefix + key)}`;
      } catch {
        // The key contains an unpaired surrogate.
      }
    }
    throw invalidRequestError('A key must be a well-formed string', 'malformed-key');
  }

  /**
   * Decodes stored bytes with the collection's codec.
   *
   * @throws {@link InvalidValueError} if decoding fails. The error message includes `key`.
   */
  async decodeValue(stored: Uint8Array, key?: string): Promise<Value> {
    try {
      return await this.codec.decode(stored);
    } catch (cause) {
      const name = key === undefined ? '' : ` of key ${JSON.stringify(this.prefix + key)}`;
      const message = `Cannot decode the value${name}: ${cause instanceof Error ? cause.message : String(cause)}`;
      throw new InvalidValueError(message, { code: 'invalid-value', applied: 'nothing', cause, key });
    }
  }

  /**
   * Encodes a value with the collection's codec.
   *
   * @throws {@link InvalidValueError} if encoding fails.
   */
  async encodeValue(value: Value): Promise<string | Uint8Array> {
    try {
      const encoded = await this.codec.encode(value);
      if (typeof encoded === 'string') return encoded;
      // JavaScript callers can pass any view, such as a `Float32Array`.
      if (ArrayBuffer.isView(encoded))
        return new Uint8Array(encoded.buffer, encoded.byteOffset, encoded.byteLength);
      throw new Error('The codec must return a string or bytes');
    } catch (cause) {
      if (cause instanceof KvorumError) throw cause;
      throw new InvalidValueError(String(cause), { code: 'invalid-value', applied: 'nothing', cause });
    }
  }
}
