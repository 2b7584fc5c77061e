/** Interfaces of a system under test: how to start it locally, its guarantees, and its clients. */
import { spawnSync } from 'node:child_process';
import type { Harness } from '../harness/harness.js';
import type { ProcessGroup } from '../harness/process-group.js';

export interface System {
  name: string;
  /** One-line descriptions of the guarantees for acknowledged writes and for reads. */
  guarantees: { write: string; read: string };
  /** Required executable and how to install it, or null for Kvorum itself. */
  requires: { program: string; installation: string } | null;
  /** Endpoint names, available before the system starts. */
  endpoints: readonly string[];
  /** Starts the system on up to 20 ports from `port`, with data in `harness.path(name)`. */
  start(harness: Harness, port: number): Promise<RunningSystem>;
}

export interface RunningSystem {
  processes: ProcessGroup;
  endpoints: [Endpoint, ...Endpoint[]];
}

/** One way of connecting to a system: a protocol and a routing strategy. */
export interface Endpoint {
  /** Name shown in the results, unique across all systems. */
  name: string;
  /** Returns a connection for the client with the given index. */
  connect(client: number): Promise<Connection>;
}

/** A client connection with one operation in flight at a time. */
export interface Connection {
  /** Writes a value. Rejects unless the system acknowledges it as durable by its own definition. */
  put(key: string, value: Buffer): Promise<void>;
  /** Returns the latest value, or null if the key does not exist. */
  get(key: string): Promise<Buffer | null>;
  close(): void;
}

/**
 * The multi-key, watch and TTL operations of a running system. Each system implements them in its most
 * efficient way for clients that know only the server addresses.
 */
export interface Api {
  name: string;
  processes: ProcessGroup;
  connect(client: number): Promise<ApiConnection>;
  /** Opens a watch and resolves once it is established. `onEvents` receives the size of each delivery. */
  watch(
    client: number,
    target: { key: string; isPrefix: boolean },
    onEvents: (count: number) => void,
  ): Promise<{ close(): void }>;
}

export interface ApiConnection extends Connection {
  /** Writes the keys independently, not atomically. Resolves when all are durable. */
  putBatch(keys: readonly string[], value: Buffer): Promise<void>;
  /** Writes up to 1,000 keys in the system's fastest way. */
  load(keys: readonly string[], value: Buffer): Promise<void>;
  /** Writes the keys atomically. */
  putTransaction(keys: readonly string[], value: Buffer): Promise<void>;
  /** Lists the keys with `prefix` that sort after `after`, without values, and returns their count. */
  list(prefix: string, after: string, limit: number): Promise<number>;
  /** Reads keys and values from `start` (inclusive) to `end` (exclusive), and returns their count. */
  scan(start: string, end: string, limit: number): Promise<number>;
  /** Writes a value that expires. */
  putWithTtl(key: string, value: Buffer, ttlSeconds: number): Promise<void>;
  /** Renews the TTLs of keys written by `putWithTtl`. */
  renew(keys: readonly string[], ttlSeconds: number): Promise<void>;
}

/** Returns the version of the system's executable, or null if it is not installed or not required. */
export function installedVersion({ requires }: System): string | null {
  if (requires === null) return null;
  const { error, stdout } = spawnSync(requires.program, ['--version'], { encoding: 'utf8' });
  return error === undefined ? (/\d+\.\d+\.\d+/.exec(stdout)?.[0] ?? 'unknown') : null;
}

/** Throws if the system requires an executable that is not installed. */
export function assertInstalled(system: System): void {
  if (system.requires === null || installedVersion(system) !== null) return;
  const { program, installation } = system.requires;
  throw new Error(`${program} is not installed. ${installation}`);
}
