/** `@kvorum/client/express-session`: a session store for `express-session`. */
import { checkArguments } from './arguments.js';
import { json } from './codecs.js';
import type { Collection } from './collection.js';
import { ConflictError, invalidRequestError, KvorumError } from './errors.js';
import { deleteKeys } from './operations/delete-keys.js';
import { maxTtlSeconds } from './operations/export-format.js';
import { inspect } from './operations/inspect.js';
import { count, list } from './operations/list.js';
import { renew } from './operations/renew-ttl.js';

/** Options for {@link createSessionStore}. */
export interface SessionStoreOptions {
  /**
   * Seconds after its last use at which a session expires if its cookie has no `maxAge` or `expires`.
   *
   * @defaultValue 86400
   */
  ttl?: number | undefined;
}

interface Session {
  /** Both fields are false or null for a cookie that lasts until the browser closes. */
  cookie?: { originalMaxAge?: number | false | null; expires?: Date | string | false | null };
}

interface StoredSession {
  id: string;
  /** The earliest time at which the key can expire, on the `performance.now()` clock. */
  earliestExpiry: number;
}

interface BaseStore {
  /** Converts the result of `get` to the object that is later passed to `set`. */
  createSession(request: unknown, data: Session): Session;
}

type Callback = (error: unknown, result?: unknown) => void;

/**
 * Creates a session store for `express-session`. Each session is one JSON value with the TTL of its cookie.
 * A request that is in flight during a logout never revives the destroyed session. Saving a session that has
 * expired fails with a {@link ConflictError} whose code is `session-expired`.
 *
 * @param session - The `express-session` module, whose `Store` class the result extends.
 * @param collection - The collection for the sessions. It must contain no other keys. Its codec is not used.
 * @param options - The TTL of sessions whose cookie has no expiry time.
 * @returns A store with the methods `get`, `set`, `touch`, `destroy`, `all`, `length` and `clear`.
 * @throws {@link InvalidRequestError} if `ttl` is not a positive number.
 * @example
 * const store = createSessionStore(session, connect().collection('sessions/'));
 * app.use(session({ store, secret, resave: false, saveUninitialized: false }));
 */
export function createSessionStore<Store extends object>(
  session: { Store: abstract new () => Store },
  collection: Collection<unknown>,
  options: SessionStoreOptions = {},
): Store {
  checkArguments(arguments, {
    session: 'express-session',
    collection: 'Collection',
    options: { ttl: 'number' },
  });
  const { ttl = 86_400 } = options;
  if (!(ttl > 0)) throw invalidRequestError('ttl must be a number of seconds above 0');
  const sessions = collection.collection('', json<Session>());
  // The session objects that were read or written. Saving one again must not recreate its key.
  const stored = new WeakMap<Session, StoredSession | undefined>();
  const get = async (id: string) => {
    const sentAt = performance.now();
    const { value, expiresIn = Infinity } = (await inspect(sessions, id)) ?? {};
    if (value !== undefined) stored.set(value, { id, earliestExpiry: sentAt + 1_000 * expiresIn });
    return value;
  };
  const destroy = async (id: string) => {
    await sessions.delete(id).catch(ignoreAbsentSession);
  };
  const set = async (id: string, data: Session) => {
    const seconds = ttlOf(data, ttl);
    if (seconds <= 0) return destroy(id);
    const [known, sentAt] = [stored.get(data), performance.now()];
    try {
      await sessions.put(id, data, { ttl: seconds, ...(known?.id === id && { ifMatch: '*' }) });
      stored.set(data, { id, earliestExpiry: sentAt + 1_000 * seconds });
    } catch (cause) {
      ignoreAbsentSession(cause);
      // A session that is absent before it can have expired was destroyed.
      if (performance.now() >= (known?.earliestExpiry ?? 0)) throw sessionExpiredError(cause);
    }
  };
  const touch = async (id: string, data: Session) => {
    const seconds = ttlOf(data, ttl);
    await (seconds <= 0 ? destroy(id) : renew(sessions, id, seconds).catch(ignoreAbsentSession));
  };
  const all = async () => {
    const entries: [string, Session][] = [];
    for await (const { key, value } of list(sessions)) entries.push([key, value]);
    return Object.fromEntries(entries);
  };
  const clear = async () => {
    await deleteKeys(sessions, { all: true });
  };
  const store = new (session.Store as new () => Store & BaseStore)();
  const createSession = store.createSession.bind(store);
  return Object.assign(store, {
    createSession: (request: unknown, data: Session) => {
      const created = createSession(request, data);
      stored.set(created, stored.get(data));
      return created;
    },
    get: (id: string, done: Callback) => settle(get(id), done),
    set: (id: string, data: Session, done?: Callback) => settle(set(id, data), done),
    touch: (id: string, data: Session, done?: Callback) => settle(touch(id, data), done),
    destroy: (id: string, done?: Callback) => settle(destroy(id), done),
    all: (done: Callback) => settle(all(), done),
    length: (done: Callback) => settle(count(sessions), done),
    clear: (done?: Callback) => settle(clear(), done),
  });
}

/** Returns the TTL of a session that is used now, in seconds. */
function ttlOf({ cookie }: Session, defaultTtl: number): number {
  const { originalMaxAge, expires = null } = cookie ?? {};
  // `touch` does not rewrite `expires`, so it can be in the past for a session that is still in use.
  if (typeof originalMaxAge === 'number') return Math.min(originalMaxAge / 1_000, maxTtlSeconds);
  const hasExpiry = expires !== null && expires !== false;
  return Math.min(hasExpiry ? (new Date(expires).getTime() - Date.now()) / 1_000 : defaultTtl, maxTtlSeconds);
}

/**
 * Rethrows an error unless the session does not exist: it has expired, was destroyed, or was never saved. After
 * a retry, the outcome of the earlier attempt is unknown. That attempt is harmless, because it cannot create the
 * session and session IDs are not reused.
 */
function ignoreAbsentSession(error: unknown): void {
  const code = error instanceof KvorumError ? error.code : undefined;
  if (code !== 'key-not-found' && code !== 'precondition-failed') throw error;
}

function sessionExpiredError(cause: unknown): ConflictError {
  const message = 'The session was not saved, because it expired during the request';
  return new ConflictError(message, {
    code: 'session-expired',
    applied: 'nothing',
    version: undefined,
    cause,
  });
}

/** Passes the outcome of a promise to a Node.js-style callback. */
function settle(promise: Promise<unknown>, done: Callback = () => undefined): void {
  promise.then((result) => done(null, result), done);
}
