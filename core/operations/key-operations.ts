/** The operations that write, delete, increment or renew one key. */
import { expiringKeyBytesMax, expiryRecordKey } from '../protocol/model/expiry.js';
import { claimSecondsMax, jobClaimRecordKey, keyStringToBytes } from '../protocol/model/queue.js';
import type { OperationOf } from '../protocol/model/transaction-operations.js';
import { buildDeleteChange, type Change } from '../protocol/wire/log-entry-changes.js';
import { isRuleEnabled } from '../safety-rules.js';
import { lockKey, readValue, type KeyRead, type OperationDefinition } from './definition.js';
import { delayWrittenJob, renewClaim } from './queue-operations.js';
import {
  buildTtlChanges,
  preserveExpiry,
  readExpiry,
  remainingTtlMs,
  remainingTtlMsFromChanges,
} from './ttl-operations.js';

export const putKey: OperationDefinition<'put'> = {
  readSet({ key, ttlMs, delayMs }) {
    const reads: KeyRead[] = [{ key, need: ttlMs === 'keep' ? 'metadata' : 'existence' }];
    if (ttlMs !== null) reads.push(readValue(expiryRecordKey(key)));
    if (delayMs > 0) reads.push(readValue(jobClaimRecordKey(key)));
    return reads;
  },
  locks: lockKey,
  isValidAcrossPartitions: (put) => put.delayMs === 0 && fitsTtl(put),

  evaluate({ type, key, contentType, value, ttlMs, delayMs }, view) {
    const created = view.get(key) === null;
    if (ttlMs === 'keep' && created) return 'condition';
    const changes: Change[] = [{ kind: 'put', created, key, contentType, value }];
    if (ttlMs === 'keep') changes.push(...preserveExpiry(key, view));
    else if (ttlMs !== null) changes.push(...buildTtlChanges(key, ttlMs, view.version, view));
    if (delayMs > 0) changes.push(...delayWrittenJob(key, delayMs, view));
    const expiresInMs = ttlMs === 'keep' ? remainingTtlMs(key, view) : ttlMs;
    return { changes, result: { type, created, expiresInMs } };
  },
};

export const deleteKey: OperationDefinition<'delete'> = {
  readSet: ({ key }) => [{ key, need: 'existence' }],
  locks: lockKey,
  isValidAcrossPartitions: () => true,
  isAllowedWhenFull: true,

  evaluate({ type, key }, view) {
    return { changes: view.get(key) === null ? [] : [buildDeleteChange(key)], result: { type } };
  },
};

/** Matches the value of a counter. It may end with a newline if it was written with `echo` or an editor. */
const integerPattern = /^-?\d{1,16}(?:\r?\n)?$/;

/** Adds to an integer that is stored as text. An absent key counts as 0. */
export const incrementKey: OperationDefinition<'increment'> = {
  readSet: ({ key }) => [key, expiryRecordKey(key)].map(readValue),
  locks: lockKey,
  isValidAcrossPartitions: fitsTtl,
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
    const change: Change = { kind: 'put', created, key, contentType: current?.contentType ?? '', value };
    const expiry =
      created && ttlMs !== null ? buildTtlChanges(key, ttlMs, view.version, view) : preserveExpiry(key, view);
    return { changes: [change, ...expiry], result: { type, value: sum } };
  },
};

/** Extends the claim on a job, or else the TTL of a key. Fails if the key has neither. */
export const renewKey: OperationDefinition<'renew'> = {
  readSet: (renew) => [...readExpiry(renew), readValue(jobClaimRecordKey(renew.key))],
  // A renewal changes neither the value nor the version.
  locks: ({ key }) => ({ shared: [key] }),
  isAllowedWhenFull: true,

  evaluate({ type, key, ttlMs }, view) {
    const current = view.get(key);
    if (current === null) return 'condition';
    const claim = renewClaim(key, Math.min(ttlMs, claimSecondsMax * 1_000), view);
    if (claim === null && remainingTtlMs(key, view) === null && isRuleEnabled('renewal-only-extends'))
      return 'condition';
    const changes = claim ?? buildTtlChanges(key, ttlMs, current.version, view);
    const target = claim === null ? 'ttl' : 'claim';
    return { changes, result: { type, target, expiresInMs: remainingTtlMsFromChanges(changes, view) } };
  },
};

function fitsTtl({ key, ttlMs }: OperationOf<'put' | 'increment'>): boolean {
  return typeof ttlMs !== 'number' || key.length <= expiringKeyBytesMax;
}
