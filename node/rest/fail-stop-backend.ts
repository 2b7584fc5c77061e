/**
 * The boundary between request handling and the replicated state.
 *
 * Calls into the store run the coordinator and the replication state machine on the caller's stack. An
 * exception there can leave a step half done, so it must not reach the handlers that fail a single request.
 */
import type { KvBackend, Watch } from '../ports.js';

/** Returns a store that passes every exception thrown by `store`, or by one of its watches, to `fatal`. */
export function withFailStop(store: KvBackend, fatal: (error: unknown) => never): KvBackend {
  const guarded = <T>(apiRequest: () => T): T => {
    try {
      return apiRequest();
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
