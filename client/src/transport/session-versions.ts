/**
 * Version tracking for read-your-writes sessions. A session records the latest version of each key that it
 * has written or read, and requires at least that version in later reads.
 *
 * Only single-key requests are tracked, for at most 1,000 keys. After any other request, or beyond that limit,
 * any untracked key may have been seen before, so it is read from the primary.
 */

const maxKeys = 1_000;

interface TrackedVersion {
  /**
   * The latest version of the key that this client session has read or written. An empty string means that
   * the version is unknown, because the key was absent or a write to it failed. The next read of the key must
   * then go to the primary.
   */
  version: string;
  /** The value of `SessionVersionTracker.clock` when this version was recorded. */
  recordedAt: number;
}

export class SessionVersionTracker {
  private readonly keys = new Map<string, TrackedVersion>();
  private untracked: TrackedVersion | undefined;
  /**
   * A counter that is incremented each time a key's version is recorded.
   *
   * Callers read the counter before sending a request, and pass that value to `record` as `startedAt`. This
   * lets `record` detect that the key was recorded again while the request was in flight.
   */
  clock = 0;

  /**
   * Returns the oldest version of `key` that a read may return. An empty string means that the read must go
   * to the primary, and undefined means that any version is acceptable.
   */
  versionOf(key: string): string | undefined {
    return this.known(key)?.version;
  }

  /**
   * Records the version of `key` that a response reported. Responses can arrive out of order, so the version
   * is ignored if newer information about the key is already recorded.
   *
   * @param startedAt - The value of `clock` when the request was sent.
   */
  record(key: string, version: string, startedAt: number): void {
    const known = this.known(key);
    if (known !== undefined && version !== '') {
      if (known.version === '' ? known.recordedAt > startedAt : isNewerVersion(known.version, version))
        return;
    }
    this.keys.delete(key);
    this.keys.set(key, { version, recordedAt: (this.clock += 1) });
    const [oldest] = this.keys;
    if (this.keys.size <= maxKeys || oldest === undefined) return;
    this.keys.delete(oldest[0]);
    this.untracked = { version: '', recordedAt: oldest[1].recordedAt };
  }

  /** Sends the next read of every key to the primary. */
  invalidate(): void {
    this.keys.clear();
    this.untracked = { version: '', recordedAt: (this.clock += 1) };
  }

  private known(key: string): TrackedVersion | undefined {
    return this.keys.get(key) ?? this.untracked;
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
