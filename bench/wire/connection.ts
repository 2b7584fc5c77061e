/**
 * System-independent interface of a benchmark client connection, with one operation in flight at a time. Each
 * system's own guarantees apply, so a resolved `put` is durable by that system's definition.
 */
export interface Connection {
  /** Writes a value. Rejects if the system does not acknowledge it as durable. */
  put(key: string, value: Buffer): Promise<void>;
  /** Returns the latest value, or null if the key does not exist. */
  get(key: string): Promise<Buffer | null>;
  close(): void;
}
