/** The state of the reference model: keys, their expiry, and the log of changes. It knows nothing of HTTP. */

/**
 * A duration in seconds that is allowed to elapse: the test waits for it after the step that starts it. All
 * other durations outlast the test.
 */
export const shortSeconds = 0.05;

/**
 * Stands for a version that the server generates. It is a Jest asymmetric matcher that accepts the first
 * version it is compared with, and afterwards only that one.
 */
export class Version {
  text: string | undefined;

  asymmetricMatch(actual: unknown): boolean {
    if (typeof actual !== 'string' || !/^\d+-\d+$/.test(actual)) return false;
    this.text ??= actual;
    return this.text === actual;
  }
}

/** A value and its content type, in the form that JSON bodies use. */
export interface Content {
  value?: string | undefined;
  valueBase64?: string | undefined;
  contentType?: string | undefined;
}

/** Makes a job unavailable: a claim if it has a retry policy, otherwise a delay. */
export interface Hold {
  seconds: number;
  policy?: { queue: string; maxAttempts: number; retryAfter: number; maxRetryAfter: number };
}

export interface Entry {
  /** In seconds. */
  ttl?: number | undefined;
  content: Content;
  version: Version;
  /** The number of times that the key was delivered as a job. */
  attempts?: number | undefined;
  hold?: Hold | undefined;
}

export interface Change {
  key: string;
  version: Version;
  /** Undefined for a deletion. */
  content?: Content;
  created?: true | undefined;
  expired?: true | undefined;
  /** Whether this version had a TTL. */
  isExpiring?: boolean;
}

export function compareBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

export function bytesOf({ value = '', valueBase64 }: Content): Buffer {
  return valueBase64 === undefined ? Buffer.from(value) : Buffer.from(valueBase64, 'base64');
}

export class ReferenceStore {
  changes: Change[] = [];
  private entries = new Map<string, Entry>();
  private generatedNames = 0;

  get(key: string): Entry | undefined {
    return this.entries.get(key);
  }

  /** Returns the entries with a prefix, in byte order. */
  list(prefix = ''): [string, Entry][] {
    return [...this.entries].filter(([key]) => key.startsWith(prefix)).sort(([a], [b]) => compareBytes(a, b));
  }

  changesOf(key: string): Change[] {
    return this.changes.filter((change) => change.key === key);
  }

  set(key: string, entry: Entry): void {
    const { content, version, ttl } = entry;
    const isExpiring = ttl !== undefined;
    this.changes.push({
      key,
      version,
      content,
      isExpiring,
      created: this.entries.has(key) ? undefined : true,
    });
    this.entries.set(key, entry);
  }

  /** Deletes a key that exists. */
  delete(key: string, version = new Version(), expired?: Change['expired']): void {
    this.changes.push({ key, version, expired });
    this.entries.delete(key);
  }

  /** Returns the alias of the next name that the server generates; see `Session`. */
  generateName(): string {
    this.generatedNames += 1;
    return nameAlias(this.generatedNames);
  }

  /** Returns a function that undoes all calls of `set`, `delete` and `generateName` from now on. */
  savepoint(): () => void {
    const { generatedNames } = this;
    const saved = {
      entries: new Map(this.entries),
      changes: [...this.changes],
      generatedNames,
    };
    return () => void Object.assign(this, saved);
  }
}

/** Returns the alias of the `count`th generated name. Aliases sort in the order of their generation. */
export function nameAlias(count: number): string {
  return `0#${String(count).padStart(4, '0')}`;
}
