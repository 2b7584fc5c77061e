/**
 * Tracks the latest version of each key that a session has written or read, so that no replica can return an
 * older one. Keeps 1,000 keys. After an eviction, untracked keys are read from the primary.
 */

const maxKeys = 1_000;

interface TrackedVersion {
  /**
   * The latest version that the session has seen. Empty if the next read must go to the primary, because the
   * key was absent or a write to it failed.
   */
  version: string;
  /** The value of `SessionVersionTracker.clock` when this version was recorded. */
  recordedAt: number;
}

export class SessionVersionTracker {
  private readonly keys = new Map<string, TrackedVersion>();
  private evicted: TrackedVersion | undefined;
  /**
   * A logical clock that counts recorded versions. A caller reads it before sending a request, and passes
   * that value to `record` as `startedAt`.
   */
  clock = 0;

  /**
   * Returns the oldest version of `key` that a read may return. An empty string means that the read must go
   * to the primary, and undefined means that any version is acceptable.
   */
  versionOf(key: string): string | undefined {
    return this.known(key)?.version;
  }

  /** Records a version unless a later one is known, because responses can arrive out of order. */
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
    this.evicted = { version: '', recordedAt: oldest[1].recordedAt };
  }

  private known(key: string): TrackedVersion | undefined {
    return this.keys.get(key) ?? this.evicted;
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
