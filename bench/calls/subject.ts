/**
 * Interface of a system under test in the multi-key, watch and TTL benchmarks. Each system implements the
 * operations in its most efficient way for clients that know only the server addresses.
 */
import type { ProcessGroup } from '../systems/process-group.js';
import type { Connection } from '../wire/connection.js';

/** A client with a dedicated connection to one of the servers. */
export interface Caller extends Connection {
  /** Writes the keys independently, not atomically. Resolves when all are durable. */
  putEach(keys: readonly string[], value: Buffer): Promise<void>;
  /** Writes the keys atomically. They must share a hash tag. */
  putTogether(keys: readonly string[], value: Buffer): Promise<void>;
  /** Lists the keys with `prefix` that sort after `after`, without values, and returns their count. */
  page(prefix: string, after: string, limit: number): Promise<number>;
  /** Creates keys with a TTL. Keys that any client has already created are not written again. */
  hold(keys: readonly string[]): Promise<void>;
  /** Renews the TTL of one key passed to `hold`. */
  renew(key: string): Promise<void>;
  /** Renews the TTLs of all keys passed to `hold` in one batch. */
  renewAll(): Promise<void>;
}

export interface Subject {
  name: string;
  /** Whether the system is JIT-compiled and needs a warm-up. */
  hasToWarmUp: boolean;
  processes: ProcessGroup;
  connect(client: number): Promise<Caller>;
  /**
   * Opens a watch and resolves once it is established. `told` receives the number of events in each delivery.
   */
  watch(client: number, watched: Watched, told: (events: number) => void): Promise<Watcher>;
}

export interface Watched {
  text: string;
  isPrefix: boolean;
}

export interface Watcher {
  close(): void;
}

/** Returns the exclusive upper bound of the keys with `prefix`, which must end in an ASCII character. */
export function endOfPrefix(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}

/** Assigns one of `values` to a client in round-robin order. */
export function turnOf<Value>(values: readonly Value[], client: number): Value {
  const value = values[client % values.length];
  if (value === undefined) throw new Error('no servers');
  return value;
}
