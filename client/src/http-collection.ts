/** Implements `Collection` on top of the HTTP transport. */
import { bytes, type Codec } from './codecs.js';
import type {
  Collection,
  DeleteOptions,
  Entry,
  GetOptions,
  PutOptions,
  WriteResult,
  UpdateOptions,
} from './collection.js';
import { ConflictError, InvalidRequestError, InvalidValueError, KvorumError } from './errors.js';
import type { ParsedResponse } from './transport/response.js';
import { isNewerVersion, SessionVersions } from './transport/session-versions.js';
import { sleep } from './transport/timeout.js';
import { createCountdown, type Call, type Transport } from './transport/transport.js';

const conflictPauseMs = 20;

export class HttpCollection<Value> implements Collection<Value> {
  constructor(
    readonly transport: Transport,
    readonly prefix: string,
    readonly codec: Codec<Value>,
    readonly memory?: SessionVersions,
  ) {}

  async get(key: string, options: GetOptions = {}): Promise<Entry<Value> | undefined> {
    const named = this.targetOf(key);
    const { version: past, consistency, minVersion, ...limits } = options;
    const isPast = past !== undefined;
    const which = isPast
      ? `&version=${encodeURIComponent(past)}`
      : this.freshnessOf(named, { consistency, minVersion });
    const call = { ...limits, method: 'GET', target: named + which } as const;
    // Reading an earlier version must not update the session.
    const { status, version = '', body } = await (isPast ? this.transport : this).send(call);
    if (status === 404) return undefined;
    return { key, value: await this.decoded(body, key), version };
  }

  async put(key: string, value: Value, options: PutOptions = {}): Promise<WriteResult> {
    const call = this.writeCall('PUT', key, options);
    call.body = await this.encoded(value);
    call.headers = { ...call.headers, 'Content-Type': this.codec.contentType };
    const { version = '' } = await this.send(call);
    return { key, version };
  }

  async delete(key: string, options: DeleteOptions = {}): Promise<WriteResult | undefined> {
    const call = this.writeCall('DELETE', key, options);
    const { status, version = '' } = await this.send(call);
    if (status === 404) return undefined;
    return { key, version };
  }

  async update(
    key: string,
    change: (value: Value | undefined) => Value | undefined | Promise<Value | undefined>,
    { signal, timeoutMs = this.transport.options.timeoutMs, ttl, owner }: UpdateOptions = {},
  ): Promise<Entry<Value> | undefined> {
    const remainingMs = createCountdown(timeoutMs, false);
    for (;;) {
      const limits = () => ({ signal, timeoutMs: Math.max(0, remainingMs()) });
      const found = await this.get(key, { ...limits(), consistency: 'linearizable' });
      const value = await change(found?.value);
      if (value === undefined) return found;
      const condition = found === undefined ? { ifAbsent: true } : { ifMatch: found.version };
      const isKept = found !== undefined && ttl === undefined && owner === undefined;
      const expiry = isKept ? ({ ttl: 'keep' } as const) : { ttl, owner };
      try {
        const { version } = await this.put(key, value, { ...limits(), ...condition, ...expiry });
        return { key, value, version };
      } catch (error) {
        const pauseMs = Math.random() * conflictPauseMs;
        if (!(error instanceof ConflictError) || pauseMs >= remainingMs()) throw error;
        // A retry does not help if the owner is missing.
        const isOwnerMissing =
          owner !== undefined && (await this.collection('', bytes).get(owner, limits())) === undefined;
        if (isOwnerMissing) throw error;
        await sleep(pauseMs, signal);
      }
    }
  }

  collection(prefix: string): Collection<Value>;
  collection<Other>(prefix: string, codec: Codec<Other>): Collection<Other>;
  collection(prefix: string, codec: Codec<unknown> = this.codec): Collection<unknown> {
    return new HttpCollection(this.transport, this.prefix + prefix, codec, this.memory);
  }

  session(): Collection<Value> {
    return new HttpCollection(this.transport, this.prefix, this.codec, new SessionVersions());
  }

  /**
   * Sends a single-key request and records its version in the session. After a failed write, the session
   * reads the key from the primary, because the write may have been applied.
   */
  async send(call: Call): Promise<ParsedResponse> {
    // Strip the query parameters that follow the key.
    const key = call.target.replace(/&.*/, '');
    const begunAt = this.memory?.notes ?? 0;
    try {
      const reply = await this.transport.send(call);
      this.memory?.note(key, reply.version ?? '', begunAt);
      return reply;
    } catch (error) {
      if (call.method !== 'GET') this.memory?.note(key, '', begunAt);
      throw error;
    }
  }

  /** Returns the query parameters that determine which replicas may serve a read. */
  private freshnessOf(key: string, { consistency, minVersion }: GetOptions): string {
    const known = this.memory?.versionOf(key);
    if (consistency === 'linearizable' || known === '') return '';
    const isAhead = known === undefined || (minVersion !== undefined && isNewerVersion(minVersion, known));
    const version = isAhead ? minVersion : known;
    const isEventual = consistency === 'eventual' || (this.memory !== undefined && version === undefined);
    return (
      (version === undefined ? '' : `&minVersion=${encodeURIComponent(version)}`) +
      (isEventual ? '&consistency=eventual' : '')
    );
  }

  /** Returns the request for a put or delete, without its body. */
  writeCall(method: 'PUT' | 'DELETE', key: string, options: PutOptions): Call {
    const { ifAbsent, ifMatch, ttl, owner, ...limits } = options;
    // `ifMatch: found?.version` for an absent key must not become an unconditional write.
    if ('ifMatch' in options && typeof ifMatch !== 'string') {
      throw new InvalidRequestError('ifMatch is no version', notSent('malformed-header'));
    }
    const headers: Record<string, string> = {};
    if (ifMatch !== undefined) headers['If-Match'] = `"${ifMatch}"`;
    if (ifAbsent === true) headers['If-None-Match'] = '*';
    const end = ttl === undefined ? '' : `&ttl=${ttl}`;
    const tie = owner === undefined ? '' : `&owner=${encodeURIComponent(this.prefix + owner)}`;
    const target = this.targetOf(key) + end + tie;
    return { ...limits, method, target, headers, namesVersion: ifMatch !== undefined };
  }

  /**
   * Returns the request target of a key. Uses the query form, because a path such as `a/../b` would be
   * normalized.
   */
  targetOf(key: string): string {
    // JavaScript callers can pass other types, which would be coerced to keys such as `undefined`.
    if (typeof key === 'string') {
      try {
        return `/v1/kv?key=${encodeURIComponent(this.prefix + key)}`;
      } catch {
        // The key contains an unpaired surrogate.
      }
    }
    throw new InvalidRequestError('A key is text', notSent('malformed-key'));
  }

  /** @throws {@link InvalidValueError} that names `key` if the codec rejects the bytes. */
  async decoded(encoded: Uint8Array, key?: string): Promise<Value> {
    try {
      return await this.codec.decode(encoded);
    } catch (cause) {
      const name = key === undefined ? '' : ` of key ${JSON.stringify(this.prefix + key)}`;
      const message = `Cannot decode the value${name}: ${cause instanceof Error ? cause.message : String(cause)}`;
      throw new InvalidValueError(message, { ...notSent('invalid-value'), cause, key });
    }
  }

  encoded(value: Value): Promise<string | Uint8Array> {
    return coded(async () => {
      const encoded = await this.codec.encode(value);
      if (typeof encoded === 'string' || ArrayBuffer.isView(encoded)) return encoded;
      throw new Error('The codec made neither text nor bytes of the value');
    });
  }
}

async function coded<Result>(convert: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await convert();
  } catch (cause) {
    if (cause instanceof KvorumError) throw cause;
    throw new InvalidValueError(String(cause), { ...notSent('invalid-value'), cause });
  }
}

function notSent(code: string) {
  return { code, applied: 'nothing' } as const;
}
