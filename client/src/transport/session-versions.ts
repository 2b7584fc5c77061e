/**
 * Version tracking for read-your-writes sessions. A session records the latest version of each key that it
 * has written or read, and requires at least that version in later reads.
 *
 * Only single-key requests are tracked, for at most 1,000 keys. After any other request, or beyond that limit,
 * the next read of each key goes to the primary.
 */

/** The tracked state of a key. Each field only grows, so the order of responses does not matter. */
interface TrackedKey {
  /** The highest version that a response has reported, or an empty string. */
  version: string;
  /** When the session last may have seen a state of the key without learning its version. */
  unknownAt: number;
  /** The latest start time of a request that reported a version. */
  confirmedAt: number;
}

export class SessionVersionTracker {
  private readonly keys = new Map<string, TrackedKey>();
  private invalidatedAt = 0;
  /** Logical time. Callers read it before sending a request, and pass it to `record` as `startedAt`. */
  clock = 0;

  constructor(private readonly maxKeys = 1_000) {}

  /**
   * Returns the oldest version of `key` that a read may return. An empty string means that the read must go
   * to the primary, and undefined means that any version is acceptable.
   */
  versionOf(key: string): string | undefined {
    const known = this.keys.get(key);
    if (known === undefined) return this.invalidatedAt === 0 ? undefined : '';
    return known.confirmedAt >= known.unknownAt ? known.version : '';
  }

  /**
   * Records the version of `key` that a response reported.
   *
   * @param version - An empty string if it is unknown, because the key was absent or a write failed.
   * @param startedAt - The value of `clock` when the request was sent.
   */
  record(key: string, version: string, startedAt: number): void {
    const known = this.keys.get(key) ?? { version, unknownAt: this.invalidatedAt, confirmedAt: 0 };
    if (version === '') known.unknownAt = this.clock += 1;
    else known.confirmedAt = Math.max(known.confirmedAt, startedAt);
    if (isNewerVersion(version, known.version)) known.version = version;
    this.keys.set(key, known);
    if (this.keys.size > this.maxKeys) this.invalidate();
  }

  /** Sends the next read of every key to the primary. */
  invalidate(): void {
    this.keys.clear();
    this.invalidatedAt = this.clock += 1;
  }
}

export function isNewerVersion(version: string, than: string): boolean {
  const [epoch = 0, seq = 0] = parseVersion(version);
  const [thanEpoch = 0, thanSeq = 0] = parseVersion(than);
  return epoch > thanEpoch || (epoch === thanEpoch && seq > thanSeq);
}

/** Extracts the epoch and sequence number of a version, with or without entity tag quotes. */
function parseVersion(version: string): number[] {
  return (version.match(/\d+/g) ?? []).map(Number);
}
