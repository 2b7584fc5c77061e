/**
 * Model of the selected key. Loads its value, makes writes conditional on the version that the user has seen,
 * and keeps the replaced value for undo.
 *
 *   loading -> shown | absent | failed          shown, absent --(concurrent modification)--> conflict
 */
import { signal } from '@preact/signals';
import {
  bytes,
  ConflictError,
  explain,
  history,
  inspect,
  KvorumError,
  type HistoryEntry,
  type Placement,
} from '../../client/src/index.js';
import { getSessionClient, reportClientError } from './session.js';
import { RefreshTimer } from './refresh-timer.js';

export interface StoredValue {
  version: string;
  type: string;
  bytes: Uint8Array<ArrayBuffer>;
  /** Remaining TTL in seconds, or null if the key does not expire. */
  expiresIn: number | null;
}

/** A value that the user wants to write. */
export interface ValueDraft {
  bytes: Uint8Array<ArrayBuffer>;
  type: string;
  /**
   * TTL to set on the key, in seconds. If omitted, an existing key keeps its expiry time and a new key does
   * not expire.
   */
  ttl?: number | undefined;
}

export interface EditConflict {
  /**
   * The value that the user tried to write when the conflict occurred. Null if the user tried to delete the
   * key.
   */
  draft: ValueDraft | null;
  /** The current value, or null if the key does not exist. */
  current: StoredValue | null;
}

export type KeyState = 'loading' | 'shown' | 'absent' | 'failed';

const maxVersions = 20;

export class SelectedKey {
  readonly state = signal<KeyState>('loading');
  readonly stored = signal<StoredValue | null>(null);
  readonly failure = signal('');
  readonly conflict = signal<EditConflict | null>(null);
  /** The value that the user's last write or delete replaced, kept for undo. */
  readonly previous = signal<StoredValue | null>(null);
  /** Version history, or null until the user requests it. */
  readonly versions = signal<readonly HistoryEntry[] | null>(null);
  readonly placement = signal<Placement | null>(null);
  readonly isWriting = signal(false);
  readonly isEditing = signal(false);
  /** Whether the delete confirmation is shown. */
  readonly isConfirmingDelete = signal(false);
  /** Whether the key has changed since the displayed value was loaded. */
  readonly isOutdated = signal(false);
  private readonly abort = new AbortController();
  private readonly timer = new RefreshTimer();

  constructor(readonly key: string) {}

  close(): void {
    this.timer.cancel();
    this.abort.abort();
  }

  /**
   * Loads and displays the current value. While the user is editing or deleting the key, a newer version is
   * not displayed and only sets `isOutdated`.
   */
  async read(): Promise<void> {
    const startedAt = performance.now();
    await this.withErrorHandling(async () => {
      const current = await this.readValue();
      this.timer.loadMs = performance.now() - startedAt;
      if (this.hasPendingChange && current?.version !== this.stored.peek()?.version) {
        this.isOutdated.value = true;
        return;
      }
      this.display(current);
      if (this.versions.peek() !== null) await this.readVersions();
    });
  }

  /**
   * Schedules a throttled reload of the selected key, after a watch has reported that the key changed. Does
   * nothing while the user's own write is in progress.
   */
  changed(): void {
    if (!this.isWriting.peek()) this.timer.schedule(() => this.read());
  }

  /**
   * Whether the user is in the middle of editing or deleting the key, or of resolving a write conflict. While
   * true, a reload must not replace the displayed value, because the user's write is conditional on the
   * displayed version.
   */
  private get hasPendingChange(): boolean {
    const isHeld = this.isEditing.peek() || this.isConfirmingDelete.peek() || this.isWriting.peek();
    return isHeld || this.conflict.peek() !== null;
  }

  /** Loads the key's partition and replica placement. Client errors are ignored. */
  async readPlacement(): Promise<void> {
    try {
      this.placement.value = await explain(getSessionClient(), this.key, { signal: this.abort.signal });
    } catch (error) {
      if (!(error instanceof KvorumError) && !this.abort.signal.aborted) throw error;
    }
  }

  async readVersions(): Promise<void> {
    await this.withErrorHandling(async () => {
      const versions: HistoryEntry[] = [];
      for await (const version of history(getSessionClient(), this.key, { signal: this.abort.signal }))
        if (versions.push(version) === maxVersions) break;
      this.versions.value = versions;
    });
  }

  /** Returns the value of an earlier version, or null if it is no longer available. */
  async readPastVersion(version: string): Promise<StoredValue | null> {
    return (await this.withErrorHandling(() => this.readValue(version))) ?? null;
  }

  /**
   * Writes `draft` if the key still has the displayed version, or is still absent.
   *
   * @returns Whether the write succeeded. If not, `conflict` or `failure` is set.
   */
  put(draft: ValueDraft): Promise<boolean> {
    return this.change(draft, async () => {
      const stored = this.lastSeen();
      const options =
        stored === null
          ? { ifAbsent: true, ttl: draft.ttl }
          : { ifMatch: stored.version, ttl: draft.ttl ?? ('keep' as const) };
      const codec = { ...bytes, contentType: draft.type };
      await getSessionClient().collection('', codec).put(this.key, draft.bytes, options);
    });
  }

  delete(): Promise<boolean> {
    return this.change(null, async () => {
      const stored = this.lastSeen();
      if (stored !== null) await getSessionClient().delete(this.key, { ifMatch: stored.version });
    });
  }

  /** Resolves a conflict by keeping the current value. */
  acceptCurrent(): void {
    const found = this.conflict.peek();
    if (found !== null) this.display(found.current);
  }

  /**
   * Returns the key's stored value as it was last shown to the user, or null if the key did not exist. During
   * a write conflict, this is the newer value shown in the conflict view.
   */
  private lastSeen(): StoredValue | null {
    const conflict = this.conflict.peek();
    return conflict === null ? this.stored.peek() : conflict.current;
  }

  private async change(draft: ValueDraft | null, write: () => Promise<void>): Promise<boolean> {
    const before = this.lastSeen();
    this.isWriting.value = true;
    const isDone = await this.withErrorHandling(async () => {
      try {
        await write();
      } catch (error) {
        if (!(error instanceof ConflictError)) throw error;
        this.conflict.value = { draft, current: await this.readValue() };
        return false;
      }
      this.display(await this.readValue());
      this.previous.value = before;
      if (this.versions.peek() !== null) await this.readVersions();
      return true;
    });
    this.isWriting.value = false;
    return isDone === true;
  }

  private display(current: StoredValue | null): void {
    if (current?.version !== this.stored.peek()?.version) this.previous.value = null;
    this.conflict.value = null;
    this.isOutdated.value = false;
    this.stored.value = current;
    this.state.value = current === null ? 'absent' : 'shown';
  }

  private async readValue(version?: string): Promise<StoredValue | null> {
    const entry = await inspect(getSessionClient(), this.key, { version, signal: this.abort.signal });
    if (entry === undefined) return null;
    const { value, contentType: type, expiresIn = null } = entry;
    return { version: entry.version, type, bytes: new Uint8Array(value), expiresIn };
  }

  /** Runs `act`. On error, sets `failure` and returns undefined. */
  private async withErrorHandling<Result>(act: () => Promise<Result>): Promise<Result | undefined> {
    try {
      const result = await act();
      this.failure.value = '';
      return result;
    } catch (error) {
      if (this.abort.signal.aborted) return undefined;
      this.failure.value = reportClientError(error);
      if (this.state.peek() === 'loading') this.state.value = 'failed';
      return undefined;
    }
  }
}
