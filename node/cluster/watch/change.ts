/** A change event for watchers. Caches its serialized forms, because many watchers may receive it. */
import { Buffer } from 'node:buffer';
import { decodeLogEntryChanges, type LogEntryChange } from '../../../core/protocol/wire/log-entry-changes.js';
import { toKeyString, type Entry } from '../../../core/protocol/wire/log-entry.js';
import { isInternalKey } from '../../../core/protocol/model/internal-keys.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import { isJobUnavailable } from '../../../core/protocol/model/job-records.js';

export class Change {
  private readonly serialized = new Map<string, Buffer>();

  constructor(private readonly content: LogEntryChange) {}

  /** Whether the key expired, as opposed to being explicitly deleted. */
  get isExpired(): boolean {
    return this.content.isExpired === true;
  }

  /** Whether this change leaves a job claimed or delayed. */
  get isClaimed(): boolean {
    return isJobUnavailable(this.content.metadata);
  }

  get kind(): 'put' | 'delete' {
    return this.content.kind === 'delete' ? 'delete' : 'put';
  }

  get key(): Uint8Array {
    return this.content.key;
  }

  get version(): Version {
    return this.content.version;
  }

  get contentType(): string {
    return this.content.contentType;
  }

  get value(): Uint8Array {
    return this.content.value;
  }

  /** Returns a copy that does not keep the surrounding log entries in memory. */
  copy(): Change {
    return new Change({ ...this.content, key: new Uint8Array(this.key), value: new Uint8Array(this.value) });
  }

  /**
   * Returns this change event serialized by `write`. The result is cached under the name `format`, so that it
   * is serialized only once for all watchers.
   */
  serialize(format: string, write: (change: Change) => string): Buffer {
    let bytes = this.serialized.get(format);
    if (bytes === undefined) {
      bytes = Buffer.from(write(this));
      this.serialized.set(format, bytes);
    }
    return bytes;
  }
}

/** Extracts the changes in a log entry whose keys match `isWanted`, except renewals and internal keys. */
export function extractChanges(entry: Entry, isWanted: (key: string) => boolean): Change[] {
  const isVisible = ({ kind, key }: LogEntryChange) =>
    kind !== 'renew' && !isInternalKey(toKeyString(key)) && isWanted(toKeyString(key));
  return decodeLogEntryChanges(entry)
    .filter(isVisible)
    .map((change) => new Change(change));
}

/** Returns whether `changes[at]` and `changes[at + 1]` were made by the same transaction. */
export function isNextInSameTransaction(changes: readonly Change[], at: number): boolean {
  const [version, next] = [changes[at]?.version, changes[at + 1]?.version];
  return version !== undefined && next?.seq === version.seq && next.epoch === version.epoch;
}
