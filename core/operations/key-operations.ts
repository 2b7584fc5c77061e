/** The operations that write, delete, increment or renew one key. */
import { claimSecondsMax, parseJobKeyBytes } from '../protocol/model/queue.js';
import { buildDeleteChange, emptyValueBytes, type Change } from '../protocol/wire/log-entry-changes.js';
import { keyStringToBytes } from '../protocol/wire/log-entry.js';
import { isRuleEnabled } from '../safety-rules.js';
import { lockKey, readValue, readMetadataOf, type OperationDefinition } from './definition.js';
import { createMetadata, remainingTtlMs, type RowMetadata } from '../protocol/model/row-metadata.js';
import { encodeJobRecord, isJobClaimed } from '../protocol/model/job-records.js';

/**
 * Returns the metadata of a key that a client writes at `logTime`. A write discards any previous job state.
 *
 * @param current - The key's metadata, whose expiry time is preserved if `ttlMs` is `keep`.
 */
export function metadataOfPut(
  { key, ttlMs = null, delayMs = 0 }: { key: Uint8Array; ttlMs?: number | 'keep' | null; delayMs?: number },
  logTime: number,
  current?: RowMetadata,
): RowMetadata | undefined {
  const expiresAt = ttlMs === 'keep' ? current?.expiresAt : ttlMs === null ? 0 : logTime + ttlMs;
  if (parseJobKeyBytes(key) === null) return createMetadata(expiresAt);
  const job = encodeJobRecord({ attempts: 0, policy: null, since: logTime });
  return createMetadata(expiresAt, delayMs > 0 ? logTime + delayMs : 0, job);
}

export const putKey: OperationDefinition<'put'> = {
  readSet: ({ key, ttlMs }) => [{ key, need: ttlMs === 'keep' ? 'metadata' : 'existence' }],
  locks: lockKey,
  isValidAcrossPartitions: (put) => put.delayMs === 0,

  evaluate({ type, key, contentType, value, ttlMs, delayMs }, view) {
    const current = view.get(key);
    const created = current === null;
    if (ttlMs === 'keep' && created) return 'condition';
    const metadata = metadataOfPut({ key, ttlMs, delayMs }, view.logTime, current?.metadata);
    const changes: Change[] = [{ kind: 'put', created, key, contentType, value, metadata }];
    const expiresInMs = remainingTtlMs(metadata, view.logTime);
    return { changes, result: { type, created, expiresInMs } };
  },
};

export const deleteKey: OperationDefinition<'delete'> = {
  readSet: ({ key }) => [{ key, need: 'metadata' }],
  locks: lockKey,
  isValidAcrossPartitions: () => true,
  writeClass: 'delete',

  evaluate({ type, key }, view) {
    return { changes: view.get(key) === null ? [] : [buildDeleteChange(key)], result: { type } };
  },
};

/** Matches the value of a counter. It may end with a newline if it was written with `echo` or an editor. */
const integerPattern = /^-?\d{1,16}(?:\r?\n)?$/;

/** Adds to an integer that is stored as text. An absent key counts as 0. */
export const incrementKey: OperationDefinition<'increment'> = {
  readSet: ({ key }) => [readValue(key)],
  locks: lockKey,
  isValidAcrossPartitions: () => true,
  rejectsWithValue: true,

  evaluate({ type, key, by, min, max, ttlMs }, view) {
    const current = view.get(key);
    const created = current === null;
    const text = created ? '0' : String.fromCharCode(...current.value.subarray(0, 20));
    if (!integerPattern.test(text) || !Number.isSafeInteger(Number(text))) return 'notNumber';
    const sum = Number(text) + by;
    if (!Number.isSafeInteger(sum) || sum < (min ?? -Infinity) || sum > (max ?? Infinity))
      return 'outOfBounds';
    const value = keyStringToBytes(String(sum));
    const metadata = metadataOfPut({ key, ttlMs: created ? ttlMs : 'keep' }, view.logTime, current?.metadata);
    const contentType = current?.contentType ?? '';
    return {
      changes: [{ kind: 'put', created, key, contentType, value, metadata }],
      result: { type, value: sum },
    };
  },
};

/** Extends the claim on a job, or else the TTL of a key. Fails if the key has neither. */
export const renewKey: OperationDefinition<'renew'> = {
  readSet: readMetadataOf,
  // A renewal changes neither the value nor the version.
  locks: ({ key }) => ({ shared: [key] }),
  writeClass: 'update',

  evaluate({ type, key, ttlMs }, view) {
    const current = view.get(key);
    if (current === null) return 'condition';
    const { expiresAt = 0, releaseAt = 0, job } = current.metadata ?? {};
    const isClaim = isJobClaimed(current.metadata);
    if (!isClaim && expiresAt === 0 && isRuleEnabled('renewal-only-extends')) return 'condition';
    // A delayed renewal must not shorten the time that a later renewal has set.
    const until = isClaim
      ? Math.max(releaseAt, view.logTime + Math.min(ttlMs, claimSecondsMax * 1_000))
      : Math.max(expiresAt, view.logTime + ttlMs);
    const metadata = isClaim ? createMetadata(expiresAt, until, job) : createMetadata(until, releaseAt, job);
    return {
      changes: [{ kind: 'renew', created: false, key, contentType: '', value: emptyValueBytes, metadata }],
      result: { type, target: isClaim ? 'claim' : 'ttl', expiresInMs: until - view.logTime },
    };
  },
};
