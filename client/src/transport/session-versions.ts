/**
 * Tracks the latest version of each key that a session has written or read, so that no replica can return an
 * older one. Keeps 1,000 keys. After an eviction, untracked keys are read from the primary.
 */

const keysMax = 1_000;

interface Known {
  /** Empty if the next read must go to the primary, because the key was absent or a write of it failed. */
  version: string;
  /** Value of `notes` when this was recorded. */
  number: number;
}

export class SessionVersions {
  private readonly keys = new Map<string, Known>();
  private forgotten: Known | undefined;
  /** Logical clock that counts recorded versions. Callers pass its value at the start of a call to `note`. */
  notes = 0;

  /** Returns the minimum version for a read: empty to require the primary, or undefined for no constraint. */
  versionOf(key: string): string | undefined {
    return this.known(key)?.version;
  }

  /** Records a version unless a later one is known, because responses can arrive out of order. */
  note(key: string, version: string, begunAt: number): void {
    const known = this.known(key);
    if (known !== undefined && version !== '') {
      if (known.version === '' ? known.number > begunAt : isNewerVersion(known.version, version)) return;
    }
    this.keys.delete(key);
    this.keys.set(key, { version, number: (this.notes += 1) });
    const [oldest] = this.keys;
    if (this.keys.size <= keysMax || oldest === undefined) return;
    this.keys.delete(oldest[0]);
    this.forgotten = { version: '', number: oldest[1].number };
  }

  private known(key: string): Known | undefined {
    return this.keys.get(key) ?? this.forgotten;
  }
}

export function isNewerVersion(version: string, than: string): boolean {
  const [epoch = 0, seq = 0] = numbersIn(version);
  const [thanEpoch = 0, thanSeq = 0] = numbersIn(than);
  return epoch > thanEpoch || (epoch === thanEpoch && seq > thanSeq);
}

/** Extracts the epoch and sequence number of a version, with or without entity tag quotes. */
function numbersIn(version: string): number[] {
  return (version.match(/\d+/g) ?? []).map(Number);
}
