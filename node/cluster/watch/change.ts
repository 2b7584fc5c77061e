/** A change event for watchers. Caches its serialized forms, because many watchers may receive it. */
import { Buffer } from 'node:buffer';
import { decodeLogEntryChanges, type LogEntryChange } from '../../../core/protocol/wire/log-entry-changes.js';
import { toKeyString, type Entry } from '../../../core/protocol/wire/log-entry.js';
import { expiryRecordKey, isInternalKey } from '../../../core/protocol/model/expiry.js';
import { claimRecordPrefix } from '../../../core/protocol/model/queue.js';
import type { Version } from '../../../core/protocol/model/operation.js';

export class Change {
  private readonly serialized = new Map<string, Buffer>();

  constructor(
    private readonly content: LogEntryChange,
    /** Whether the key expired, as opposed to being explicitly deleted. */
    readonly isExpired = false,
    /** Whether this change is a consumer claiming a job. */
    readonly isClaimed = false,
  ) {}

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

/** Extracts the changes in a log entry whose keys match `isWanted`, excluding internal keys. */
export function extractChanges(entry: Entry, isWanted: (key: string) => boolean): Change[] {
  const isVisible = ({ kind, key }: LogEntryChange) =>
    kind !== 'renew' && !isInternalKey(toKeyString(key)) && isWanted(toKeyString(key));
  const changes = decodeLogEntryChanges(entry);
  if (changes.length === 1) return changes.filter(isVisible).map((change) => new Change(change, false));
  const deleted = changes.filter(({ kind }) => kind === 'delete').map(({ key }) => toKeyString(key));
  const isExpired = (change: LogEntryChange) => deleted.includes(toKeyString(expiryRecordKey(change.key)));
  const claims = changes.filter(
    ({ kind, key }) => kind === 'put' && toKeyString(key).startsWith(claimRecordPrefix),
  );
  const isClaimed = ({ key }: LogEntryChange) =>
    claims.some((claim) => toKeyString(claim.key) === claimRecordPrefix + toKeyString(key));
  return changes.filter(isVisible).map((change) => new Change(change, isExpired(change), isClaimed(change)));
}

/** Returns whether `changes[at]` and `changes[at + 1]` were made by the same transaction. */
export function isNextInSameTransaction(changes: readonly Change[], at: number): boolean {
  const [version, next] = [changes[at]?.version, changes[at + 1]?.version];
  return version !== undefined && next?.seq === version.seq && next.epoch === version.epoch;
}
