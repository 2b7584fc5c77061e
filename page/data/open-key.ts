/**
 * The key whose value is shown: reads it, changes it in the version that the person has seen and no other,
 * and remembers what a change took away.
 *
 *   loading -> shown | absent | failed          shown, absent --(somebody else has changed it)--> conflict
 */
import { signal } from '@preact/signals';
import { Refusal } from './store-access.js';
import type { StoreAccess } from './store-access.js';

export interface Stored {
  version: string;
  type: string;
  bytes: Uint8Array<ArrayBuffer>;
  /** Seconds until the key ends by itself; null if it does not. */
  endsIn: number | null;
}

export interface PastVersion {
  version: string;
  deleted?: boolean;
  created?: boolean;
  bytes?: number;
  type?: string;
}

/** What somebody wants to store. */
export interface Draft {
  bytes: Uint8Array<ArrayBuffer>;
  type: string;
  /** Seconds, for a new key. */
  ttl?: string | undefined;
}

export interface Conflict {
  /** What the person wanted; null if it was a deletion. */
  draft: Draft | null;
  /** What is there now; null if nothing is. */
  current: Stored | null;
}

/** Where the key lives. */
export interface Home {
  partition: number;
  primary: string;
  voters: { id: string; reachable: boolean }[];
  /** One more copy could be lost, and the key could still be written. */
  safe: boolean;
}

export type KeyState = 'loading' | 'shown' | 'absent' | 'failed';

const versionsMax = 20;
const pauseMs = 250;
/** Looking at a key that changes all the time takes at most a tenth of the time. */
const pauseShare = 10;
const typeUsual = 'application/octet-stream';

export class OpenKey {
  readonly state = signal<KeyState>('loading');
  readonly stored = signal<Stored | null>(null);
  readonly failure = signal('');
  readonly conflict = signal<Conflict | null>(null);
  /** What a deletion or a change just took away, and so can be put back at once. */
  readonly taken = signal<Stored | null>(null);
  /** Null while nobody has asked. */
  readonly versions = signal<readonly PastVersion[] | null>(null);
  readonly home = signal<Home | null>(null);
  readonly isWriting = signal(false);
  readonly isEditing = signal(false);
  /** Somebody is asked whether it shall be deleted. */
  readonly isAsking = signal(false);
  /** The value was changed meanwhile. */
  readonly isOutdated = signal(false);
  private readonly abort = new AbortController();
  private timer = 0;
  private tookMs = 0;

  constructor(
    readonly key: string,
    private readonly access: StoreAccess,
  ) {}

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
      const reply = await this.access.ask('explain', { key: this.key }, { signal: this.abort.signal });
      this.home.value = (await reply.json()) as Home;
    } catch (error) {
      if (!(error instanceof Refusal) && !this.abort.signal.aborted) throw error;
    }
  }

  async readVersions(): Promise<void> {
    await this.tryTo(async () => {
      const fields = { key: this.key, limit: String(versionsMax) };
      const reply = await this.access.ask('history', fields, { signal: this.abort.signal });
      this.versions.value = ((await reply.json()) as { versions: PastVersion[] }).versions;
    });
  }

  /** What the key had in an earlier version; null if nobody remembers. */
  async past(version: string): Promise<Stored | null> {
    const found = await this.tryTo(async () => this.valueOf({ version }));
    return found ?? null;
  }

  /**
   * Only if the key still has the value that is shown, or none if none is. Answers whether it was stored;
   * where it was not, there is a conflict or a failure.
   */
  put(draft: Draft): Promise<boolean> {
    return this.change(draft, async () => {
      const { bytes: body, type, ttl } = draft;
      const { condition, stored } = this.seen();
      // A key that ends by itself still ends when it would have.
      const end = ttl ?? (typeof stored?.endsIn === 'number' ? 'keep' : undefined);
      const headers = { ...condition, 'Content-Type': type };
      await this.access.ask('kv', { key: this.key, ttl: end }, { method: 'PUT', headers, body });
    });
  }

  delete(): Promise<boolean> {
    return this.change(null, async () => {
      const { condition: headers } = this.seen();
      await this.access.ask('kv', { key: this.key }, { method: 'DELETE', headers });
    });
  }

  /** Of a conflict: what is there now stays. */
  acceptCurrent(): void {
    const found = this.conflict.peek();
    if (found !== null) this.adopt(found.current);
  }

  /** What the person was shown last: in a conflict that is both values. */
  private seen(): { condition: Record<string, string>; stored: Stored | null } {
    const conflict = this.conflict.peek();
    const stored = conflict === null ? this.stored.peek() : conflict.current;
    if (stored === null) return { condition: { 'If-None-Match': '*' }, stored };
    return { condition: { 'If-Match': `"${stored.version}"` }, stored };
  }

  private async change(draft: Draft | null, write: () => Promise<void>): Promise<boolean> {
    const { stored: before } = this.seen();
    this.isWriting.value = true;
    const isDone = await this.tryTo(async () => {
      try {
        await write();
      } catch (error) {
        const hasOther = error instanceof Refusal && (error.status === 412 || error.status === 404);
        if (!hasOther) throw error;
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
    return this.valueOf({ expires: 'true' });
  }

  private async valueOf(fields: Record<string, string>): Promise<Stored | null> {
    try {
      const { signal: ended } = this.abort;
      const reply = await this.access.ask('kv', { key: this.key, ...fields }, { signal: ended });
      const endsIn = reply.headers.get('Kvorum-Expires-In');
      return {
        version: (reply.headers.get('ETag') ?? '').replace(/^W\/|"/g, ''),
        type: reply.headers.get('Content-Type') ?? typeUsual,
        bytes: new Uint8Array(await reply.arrayBuffer()),
        endsIn: endsIn === null ? null : Number(endsIn),
      };
    } catch (error) {
      if (error instanceof Refusal && error.status === 404) return null;
      throw error;
    }
  }

  /** Undefined if it failed, which is told. */
  private async tryTo<Result>(act: () => Promise<Result>): Promise<Result | undefined> {
    try {
      const result = await act();
      this.failure.value = '';
      return result;
    } catch (error) {
      if (this.abort.signal.aborted) return undefined;
      if (!(error instanceof Refusal)) throw error;
      this.failure.value = error.message;
      if (this.state.peek() === 'loading') this.state.value = 'failed';
      return undefined;
    }
  }
}
