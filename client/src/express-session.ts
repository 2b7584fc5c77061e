/** `@kvorum/client/express-session`: a session store for `express-session`. */
import { json } from './codecs.js';
import type { Collection } from './collection.js';
import { ConflictError, invalidRequestError } from './errors.js';
import { deleteKeys } from './operations/delete-keys.js';
import { maxTtlSeconds } from './operations/export-format.js';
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
  /** `expires` is false or null for a cookie that lasts until the browser closes. */
  cookie?: { expires?: Date | string | false | null };
}

type Callback = (error: unknown, result?: unknown) => void;

/**
 * Creates a session store for `express-session`. Each session is one JSON value, which expires with its cookie.
 * `touch` extends the TTL without rewriting the value, so it never revives a destroyed session.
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
  { ttl = 86_400 }: SessionStoreOptions = {},
): Store {
  if (!(ttl > 0)) throw invalidRequestError('ttl must be a number of seconds above 0');
  const sessions = collection.collection('', json<Session>());
  const remainingSeconds = ({ cookie }: Session) => {
    const expires = cookie?.expires ?? false;
    const seconds = expires === false ? ttl : (new Date(expires).getTime() - Date.now()) / 1_000;
    return Math.min(seconds, maxTtlSeconds);
  };
  const get = async (id: string) => (await sessions.get(id))?.value;
  const destroy = async (id: string) => {
    await sessions.delete(id);
  };
  const set = async (id: string, data: Session) => {
    const seconds = remainingSeconds(data);
    await (seconds <= 0 ? destroy(id) : sessions.put(id, data, { ttl: seconds }));
  };
  const touch = async (id: string, data: Session) => {
    const seconds = remainingSeconds(data);
    try {
      await (seconds <= 0 ? destroy(id) : renew(sessions, id, seconds));
    } catch (error) {
      // A conflict means that the session has expired or was destroyed.
      if (!(error instanceof ConflictError)) throw error;
    }
  };
  const all = async () => {
    const entries: [string, Session][] = [];
    for await (const { key, value } of list(sessions)) entries.push([key, value]);
    return Object.fromEntries(entries);
  };
  const clear = async () => {
    await deleteKeys(sessions);
  };
  return Object.assign(new (session.Store as new () => Store)(), {
    get: (id: string, done: Callback) => settle(get(id), done),
    set: (id: string, data: Session, done?: Callback) => settle(set(id, data), done),
    touch: (id: string, data: Session, done?: Callback) => settle(touch(id, data), done),
    destroy: (id: string, done?: Callback) => settle(destroy(id), done),
    all: (done: Callback) => settle(all(), done),
    length: (done: Callback) => settle(count(sessions), done),
    clear: (done?: Callback) => settle(clear(), done),
  });
}

/** Passes the outcome of a promise to a Node.js-style callback. */
function settle(promise: Promise<unknown>, done: Callback = () => undefined): void {
  promise.then((result) => done(null, result), done);
}
