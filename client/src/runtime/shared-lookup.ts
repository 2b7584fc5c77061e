/** Resolves host names for the connection pools of Node.js. */
import { nodeModule, type LookupCallback } from './node-modules.js';

const pending = new Map<string, LookupCallback[]>();

/**
 * Resolves a host name like `dns.lookup`, but joins an identical lookup in progress. Results are not cached.
 *
 * Node.js runs two lookups at a time by default and cannot cancel one. With a lookup for each connection attempt,
 * retries would fill that queue, and new attempts would time out behind abandoned ones.
 */
export function sharedLookup(host: string, options: object, callback: LookupCallback): void {
  const key = host + JSON.stringify(options);
  const callbacks = pending.get(key) ?? [];
  if (callbacks.push(callback) > 1) return;
  nodeModule('node:dns')?.lookup(host, options, (...result) => {
    pending.delete(key);
    for (const waiting of callbacks.splice(0)) waiting(...result);
  });
  // A replacement of `dns.lookup`, such as a cache, may have called back already.
  if (callbacks.length > 0) pending.set(key, callbacks);
}
