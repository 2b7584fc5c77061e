/**
 * Wraps the key-value backend so that any exception thrown by it terminates the process.
 *
 * HTTP handlers call the backend's request routing and replication code synchronously. An exception in that
 * code can leave replication state half updated. Without this wrapper, the HTTP error handler would catch the
 * exception and fail only one request, and the worker would keep running with inconsistent state.
 */
import type { KvBackend, Watch } from '../ports.js';

/** Wraps `store` so that every exception thrown by it, or by one of its watches, is passed to `fatal`. */
export function withFailStop(store: KvBackend, fatal: (error: unknown) => never): KvBackend {
  const guarded = <T>(call: () => T): T => {
    try {
      return call();
    } catch (error) {
      return fatal(error);
    }
  };
  const guardedWatch = (watch: Watch): Watch => ({
    start: () => guarded(() => watch.start()),
    resume: () => guarded(() => watch.resume()),
    positions: () => guarded(() => watch.positions()),
    isConfirmed: () => guarded(() => watch.isConfirmed()),
    stop: () => guarded(() => watch.stop()),
  });
  return {
    // The two hot paths are written out to avoid allocating a closure per request.
    write(operation, done) {
      try {
        store.write(operation, done);
      } catch (error) {
        fatal(error);
      }
    },
    read(operation, done) {
      try {
        store.read(operation, done);
      } catch (error) {
        fatal(error);
      }
    },
    list: (query, done) => guarded(() => store.list(query, done)),
    history: (query, done) => guarded(() => store.history(query, done)),
    watch: (request, sink) => guardedWatch(guarded(() => store.watch(request, sink))),
    ring: () => store.ring(),
  };
}
