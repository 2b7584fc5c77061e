/**
 * `@kvorum/client/testing`: an in-memory fake of a cluster for application tests. It replaces only the
 * network, so options, codecs, sessions and errors go through the real client.
 */
import { checkArguments } from './arguments.js';
import type { Collection } from './collection.js';
import { connect } from './connect.js';
import { MemoryStore } from './testing/in-memory-store.js';

export { MemoryStore } from './testing/in-memory-store.js';

/**
 * Creates a client for a new, empty in-memory store, which needs no cleanup. It supports the data operations.
 * `explain` and `whoami` throw {@link UnsupportedError}.
 *
 * @returns A collection of all keys, with UTF-8 string values.
 * @example
 * const kv = memoryStore();
 * await kv.put('users/ada', 'Ada');
 * expect((await kv.get('users/ada'))?.value).toBe('Ada');
 */
export function memoryStore(): Collection<string> {
  checkArguments(arguments, {});
  return connect('http://memory', { fetch: new MemoryStore().fetch, token: '', autoBatch: false });
}
