/** Storage of the in-memory store: rows, their expiry, and a change log for watches and history. */
import { deadLetterSegment } from '../operations/queue-keys.js';

export interface FakeStoreRow {
  value: Uint8Array<ArrayBuffer>;
  contentType: string;
  version: string;
  /** Expiry time on the `performance.now()` clock, or Infinity if the key has no TTL. */
  expiresAtMs: number;
  /**
   * For a queued job that is claimed or delayed, the time until which no consumer can claim it. In
   * milliseconds on the `performance.now()` clock.
   */
  heldUntil?: number | undefined;
  /** The time of the write that created this version, on the `performance.now()` clock. */
  writtenAt?: number;
  /** Number of deliveries of a job. */
  attempts?: number;
  /** The parameters of the job's current claim. Times are in seconds. */
  delivery?: { queue: string; maxAttempts: number; retryAfter: number; maxRetryAfter: number } | undefined;
}

export interface FakeStoreChange {
  key: string;
  version: string;
  /** The row after the change, or undefined for a deletion. */
  row?: FakeStoreRow;
  expired?: true;
}

const maxChanges = 10_000;

export class FakeStoreTable {
  private readonly rows = new Map<string, FakeStoreRow>();
  private readonly changes: FakeStoreChange[] = [];
  /** Number of changes dropped from the start of the log. */
  private droppedChanges = 0;
  private writes = 0;
  private readonly waiting = new Set<() => void>();

  /** Allocates a version for one write or one transaction. */
  nextVersion(): string {
    return `1-${(this.writes += 1)}`;
  }

  get(key: string): FakeStoreRow | undefined {
    this.expire();
    return this.rows.get(key);
  }

  put(key: string, row: FakeStoreRow, writtenAt = performance.now()): void {
    row.writtenAt = writtenAt;
    this.rows.set(key, row);
    this.recordChange({ key, row, version: row.version });
  }

  delete(key: string, version: string): void {
    if (this.rows.delete(key)) this.recordChange({ key, version });
  }

  /**
   * Moves a queued job from the key `from` to the key `to`. The job keeps its value, content type and expiry
   * time, but not its claim or attempt count.
   */
  move(from: string, to: string, { value, contentType, expiresAtMs }: FakeStoreRow, version: string): void {
    this.delete(from, version);
    this.put(to, { value, contentType, expiresAtMs, version });
  }

  /**
   * Ends the claim or delay of a job. After its last attempt, the job moves to the dead-letter queue.
   * Otherwise it can be claimed again after `delaySeconds`. Returns its key and version afterwards.
   */
  endClaim(key: string, row: FakeStoreRow, delaySeconds: number): { key: string; version: string } {
    const { queue = '', maxAttempts = 0 } = row.delivery ?? {};
    const version = this.nextVersion();
    const isExhausted = maxAttempts > 0 && (row.attempts ?? 0) >= maxAttempts;
    if (isExhausted) {
      const suffix = version.replace(/\d+/g, (part) => Number(part).toString(36));
      const deadKey = `${queue}${deadLetterSegment}${key.slice(queue.length)}~${suffix}`;
      this.move(key, deadKey, row, version);
      return { key: deadKey, version };
    }
    const heldUntil = delaySeconds > 0 ? performance.now() + 1_000 * delaySeconds : undefined;
    // Expiry is lazy, so the claim or delay may have ended earlier.
    const endedAt = Math.min(performance.now(), row.heldUntil ?? Infinity);
    this.put(key, { ...row, version, heldUntil, delivery: undefined }, endedAt);
    return { key, version };
  }

  /** Returns the keys with `prefix`, in byte order. */
  keys(prefix: string): string[] {
    this.expire();
    return [...this.rows.keys()].filter((key) => key.startsWith(prefix)).sort(compareBytes);
  }

  /** The log position after the latest change. */
  get position(): number {
    this.expire();
    return this.droppedChanges + this.changes.length;
  }

  /** Returns the changes from `position` on, or undefined if some have been dropped. */
  since(position: number): FakeStoreChange[] | undefined {
    this.expire();
    return position < this.droppedChanges ? undefined : this.changes.slice(position - this.droppedChanges);
  }

  /** Returns the retained changes of a key, latest first. */
  changesOf(key: string): FakeStoreChange[] {
    this.expire();
    return this.changes.filter((change) => change.key === key).reverse();
  }

  /** Resolves on the next change or expiry, after `withinMs`, or when `signal` aborts. */
  async waitForChange(withinMs: number, signal: AbortSignal): Promise<void> {
    const ends = [...this.rows.values()].map(
      ({ expiresAtMs, heldUntil = Infinity }) => Math.min(expiresAtMs, heldUntil) - performance.now(),
    );
    const waitMs = Math.max(0, Math.min(withinMs, ...ends)) + 1;
    await new Promise<void>((resolve) => {
      const done = () => {
        clearTimeout(timer);
        signal.removeEventListener('abort', done);
        this.waiting.delete(done);
        resolve();
      };
      const timer = setTimeout(done, waitMs);
      signal.addEventListener('abort', done);
      this.waiting.add(done);
    });
  }

  /** Expires keys and claims. Runs lazily on access, so that no timer keeps the process alive. */
  private expire(): void {
    const now = performance.now();
    for (const [key, row] of this.rows) {
      const { expiresAtMs, heldUntil = Infinity } = row;
      if (expiresAtMs <= now) {
        this.rows.delete(key);
        this.recordChange({ key, version: this.nextVersion(), expired: true });
      } else if (heldUntil <= now) {
        this.endClaim(key, row, 0);
      }
    }
  }

  private recordChange(change: FakeStoreChange): void {
    this.changes.push(change);
    if (this.changes.length > maxChanges) {
      this.changes.shift();
      this.droppedChanges += 1;
    }
    for (const done of [...this.waiting]) done();
  }
}

/** Compares strings by UTF-8 bytes. The default UTF-16 order differs for characters above U+FFFF. */
export function compareBytes(one: string, other: string): number {
  const [a, b] = [one, other].map((key) => new TextEncoder().encode(key)) as [Uint8Array, Uint8Array];
  const at = a.findIndex((byte, index) => byte !== b[index]);
  return at < 0 ? a.length - b.length : (a[at] ?? 0) - (b[at] ?? -1);
}
