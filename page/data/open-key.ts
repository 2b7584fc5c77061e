/**
 * The key whose value is shown: reads it, changes it in the version that the person has seen and no other,
 * and remembers what a change took away.
 *
 *   loading -> shown | absent | failed          shown, absent --(somebody else has changed it)--> conflict
 */
import { signal } from '@preact/signals';
import { bytes, ConflictError, explain, history, inspect, KvorumError } from '../../client/index.js';
import type { PastVersion, Placement } from '../../client/index.js';
import { client, handleError } from './session.js';

export interface Stored {
  version: string;
  type: string;
  bytes: Uint8Array<ArrayBuffer>;
  /** Seconds until the key ends by itself; null if it does not. */
  endsIn: number | null;
}

/** What somebody wants to store. */
export interface Draft {
  bytes: Uint8Array<ArrayBuffer>;
  type: string;
  /** Seconds, for a new key. */
  ttl?: number | undefined;
}

export interface Conflict {
  /** What the person wanted; null if it was a deletion. */
  draft: Draft | null;
  /** What is there now; null if nothing is. */
  current: Stored | null;
}

export type KeyState = 'loading' | 'shown' | 'absent' | 'failed';

const versionsMax = 20;
const pauseMs = 250;
/** Looking at a key that changes all the time takes at most a tenth of the time. */
const pauseShare = 10;

export class OpenKey {
  readonly state = signal<KeyState>('loading');
  readonly stored = signal<Stored | null>(null);
  readonly failure = signal('');
  readonly conflict = signal<Conflict | null>(null);
  /** What a deletion or a change just took away, and so can be put back at once. */
  readonly taken = signal<Stored | null>(null);
  /** Null while nobody has asked. */
  readonly versions = signal<readonly PastVersion[] | null>(null);
  readonly home = signal<Placement | null>(null);
  readonly isWriting = signal(false);
  readonly isEditing = signal(false);
  /** Somebody is asked whether it shall be deleted. */
  readonly isAsking = signal(false);
  /** The value was changed meanwhile. */
  readonly isOutdated = signal(false);
  private readonly abort = new AbortController();
  private timer = 0;
  private tookMs = 0;

  constructor(readonly key: string) {}

  close(): void {
    clearTimeout(this.timer);
    this.abort.abort();
  }

  /** Reads what is there now, and shows it unless somebody is deciding about what they have seen. */
  async read(): Promise<void> {
    const startedAt = performance.now();
    await this.tryTo(async () => {
      const current = await this.current();
      this.tookMs = performance.now() - startedAt;
      if (this.isDeciding && current?.version !== this.stored.peek()?.version) {
        this.isOutdated.value = true;
        return;
      }
      this.adopt(current);
      if (this.versions.peek() !== null) await this.readVersions();
    });
  }

  /** The store has told of a change. */
  changed(): void {
    if (this.isWriting.peek() || this.timer !== 0) return;
    this.timer = window.setTimeout(
      () => {
        this.timer = 0;
        void this.read();
      },
      Math.max(pauseMs, this.tookMs * pauseShare),
    );
  }

  /** What they change is the version that they have seen, so that one has to stay. */
  private get isDeciding(): boolean {
    const isHeld = this.isEditing.peek() || this.isAsking.peek() || this.isWriting.peek();
    return isHeld || this.conflict.peek() !== null;
  }

  /** Nothing is said where that is not known. */
  async readHome(): Promise<void> {
    try {
      this.home.value = await explain(client(), this.key, { signal: this.abort.signal });
    } catch (error) {
      if (!(error instanceof KvorumError) && !this.abort.signal.aborted) throw error;
    }
  }

  async readVersions(): Promise<void> {
    await this.tryTo(async () => {
      const versions: PastVersion[] = [];
      for await (const version of history(client(), this.key, { signal: this.abort.signal }))
        if (versions.push(version) === versionsMax) break;
      this.versions.value = versions;
    });
  }

  /** What the key had in an earlier version; null if nobody remembers. */
  async past(version: string): Promise<Stored | null> {
    const found = await this.tryTo(async () => this.valueOf(version));
    return found ?? null;
  }

  /**
   * Only if the key still has the value that is shown, or none if none is. Answers whether it was stored;
   * where it was not, there is a conflict or a failure.
   */
  put(draft: Draft): Promise<boolean> {
    return this.change(draft, async () => {
      const stored = this.seen();
      const options =
        stored === null
          ? { ifAbsent: true, ttl: draft.ttl }
          : { ifMatch: stored.version, ttl: draft.ttl ?? ('keep' as const) };
      const codec = { ...bytes, contentType: draft.type };
      await client().collection('', codec).put(this.key, draft.bytes, options);
    });
  }

  delete(): Promise<boolean> {
    return this.change(null, async () => {
      const stored = this.seen();
      if (stored !== null) await client().delete(this.key, { ifMatch: stored.version });
    });
  }

  /** Of a conflict: what is there now stays. */
  acceptCurrent(): void {
    const found = this.conflict.peek();
    if (found !== null) this.adopt(found.current);
  }

  /** What the person was shown last: in a conflict that is both values. */
  private seen(): Stored | null {
    const conflict = this.conflict.peek();
    return conflict === null ? this.stored.peek() : conflict.current;
  }

  private async change(draft: Draft | null, write: () => Promise<void>): Promise<boolean> {
    const before = this.seen();
    this.isWriting.value = true;
    const isDone = await this.tryTo(async () => {
      try {
        await write();
      } catch (error) {
        if (!(error instanceof ConflictError)) throw error;
        this.conflict.value = { draft, current: await this.current() };
        return false;
      }
      this.adopt(await this.current());
      this.taken.value = before;
      if (this.versions.peek() !== null) await this.readVersions();
      return true;
    });
    this.isWriting.value = false;
    return isDone === true;
  }

  private adopt(current: Stored | null): void {
    if (current?.version !== this.stored.peek()?.version) this.taken.value = null;
    this.conflict.value = null;
    this.isOutdated.value = false;
    this.stored.value = current;
    this.state.value = current === null ? 'absent' : 'shown';
  }

  private current(): Promise<Stored | null> {
    return this.valueOf(undefined);
  }

  private async valueOf(version: string | undefined): Promise<Stored | null> {
    const entry = await inspect(client(), this.key, { version, signal: this.abort.signal });
    if (entry === undefined) return null;
    const { value, contentType: type, expiresIn: endsIn = null } = entry;
    return { version: entry.version, type, bytes: new Uint8Array(value), endsIn };
  }

  /** Undefined if it failed, which is told. */
  private async tryTo<Result>(act: () => Promise<Result>): Promise<Result | undefined> {
    try {
      const result = await act();
      this.failure.value = '';
      return result;
    } catch (error) {
      if (this.abort.signal.aborted) return undefined;
      this.failure.value = handleError(error);
      if (this.state.peek() === 'loading') this.state.value = 'failed';
      return undefined;
    }
  }
}
