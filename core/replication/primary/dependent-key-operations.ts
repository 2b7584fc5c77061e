/**
 * Computes the changes for dependent keys, which are deleted together with another key, their owner. An owner
 * key cannot be deleted or expire while it has dependents: the request is rejected, and the caller must
 * delete the dependents first.
 */
import { toKeyString } from '../../protocol/wire/log-entry.js';
import { expiryRecordKey, expiryIndexKey, formatExpiryRecord } from '../../protocol/model/expiry.js';
import type { NotAppliedOutcome, Row, Version, WriteOutcome } from '../../protocol/model/operation.js';
import { dependentsMarkerKey, dependentRecordKey } from '../../protocol/model/dependent-keys.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { notAppliedOutcome } from './request-admission.js';
import {
  isSameVersion,
  type KeyState,
  getCurrentExpiryRecord,
  getStoredExpiryRecord,
  buildDeleteChange,
  emptyValueBytes,
  buildPutChange,
  type Change,
} from './ttl-operations.js';

/** An owner key that could not be deleted or expired, because its dependent keys must be deleted first. */
export interface OwnerKeyWithDependents {
  key: Uint8Array;
  /**
   * The version of the owner key that the blocked request tried to delete, or null if the request deletes any
   * version.
   */
  version: Version | null;
  /**
   * The owner key's expiry time, in milliseconds on the partition's clock. Null if the key is being deleted
   * by a client and not by its TTL.
   */
  dueAt: number | null;
}

interface BlockedOutcome extends NotAppliedOutcome {
  owners: readonly OwnerKeyWithDependents[];
}

/**
 * Builds the outcome of a write that cannot be applied until the dependent keys of the `owners` keys are
 * deleted.
 */
export function blockedByDependentsOutcome(owners: readonly OwnerKeyWithDependents[]): BlockedOutcome {
  return { ...notAppliedOutcome('unavailable', 'its dependent keys must be deleted first'), owners };
}

/**
 * Returns the owner keys whose dependent keys blocked a write, or null if the write was not blocked by
 * dependent keys.
 */
export function ownerKeysBlockingWrite(outcome: WriteOutcome): readonly OwnerKeyWithDependents[] | null {
  return 'owners' in outcome ? (outcome as BlockedOutcome).owners : null;
}

/**
 * Returns whether a key has dependent keys. `marker` is the internal row that exists for every key with
 * dependents.
 */
export function hasDependentKeys(marker: Row | null): boolean {
  return marker !== null && isRuleEnabled('dependents-deleted-first');
}

/**
 * Returns whether `key` is currently a dependent of one of the `owners` keys, and so would be deleted with
 * it.
 */
export function dependsOnAnyOwner(
  key: Uint8Array,
  owners: readonly OwnerKeyWithDependents[],
  state: KeyState,
): boolean {
  const owner = getCurrentExpiryRecord(key, state)?.owner;
  return owner !== undefined && owners.some((each) => toKeyString(each.key) === owner);
}

/**
 * Returns the changes that make `key` a dependent of `owner`. Returns null if the owner does not exist, has
 * expired or is itself a dependent, or if `key` has dependents.
 */
export function attachDependentKey(key: Uint8Array, owner: Uint8Array, state: KeyState): Change[] | null {
  const { version, logTime } = state.evaluation;
  const ownerExpiry = getCurrentExpiryRecord(owner, state);
  const isUnusable = ownerExpiry !== null && (ownerExpiry.owner !== undefined || ownerExpiry.at <= logTime);
  if (state.of(owner) === null || isUnusable || state.of(dependentsMarkerKey(key)) !== null) return null;
  const before = getStoredExpiryRecord(key, state);
  const expiry = formatExpiryRecord({ at: 0, ttlMs: 0, version, owner: toKeyString(owner) });
  return [
    buildPutChange(expiryRecordKey(key), expiry, before === null),
    buildPutChange(dependentRecordKey(owner, key), emptyValueBytes, true),
    buildPutChange(
      dependentsMarkerKey(owner),
      emptyValueBytes,
      state.of(dependentsMarkerKey(owner)) === null,
    ),
    ...(before === null || before.owner !== undefined
      ? []
      : [buildDeleteChange(expiryIndexKey(before.at, key))]),
  ];
}

/**
 * Returns the changes that delete `key` because its owner key is being deleted. If `key` has since been
 * overwritten and no longer belongs to `owner`, only obsolete internal records are deleted.
 */
export function deleteDependentKey(key: Uint8Array, owner: Uint8Array, state: KeyState): Change[] {
  const expiry = getStoredExpiryRecord(key, state);
  if (expiry?.owner !== toKeyString(owner)) return [buildDeleteChange(dependentRecordKey(owner, key))];
  const records = [
    buildDeleteChange(expiryRecordKey(key)),
    buildDeleteChange(dependentRecordKey(owner, key)),
  ];
  return isSameVersion(state.of(key)?.version, expiry.version)
    ? [buildDeleteChange(key), ...records]
    : records;
}

/**
 * Returns the changes that prevent further TTL renewals of an expired owner key, so that a client cannot
 * revive it while its dependent keys are being deleted. Returns null if the key has been renewed or has not
 * expired.
 */
export function blockExpiredOwnerRenewal(key: Uint8Array, at: number, state: KeyState): Change[] | null {
  const expiry = getCurrentExpiryRecord(key, state);
  if (expiry?.at !== at || at > state.evaluation.logTime) return null;
  if (expiry.ttlMs === 0) return [];
  return [buildPutChange(expiryRecordKey(key), formatExpiryRecord({ ...expiry, ttlMs: 0 }), false)];
}

/**
 * Returns whether the key has expired and can no longer be renewed, because its dependent keys are being
 * deleted (see {@link blockExpiredOwnerRenewal}).
 */
export function isOwnerRenewalBlocked(key: Uint8Array, state: KeyState): boolean {
  const expiry = getCurrentExpiryRecord(key, state);
  return expiry !== null && expiry.owner === undefined && expiry.ttlMs === 0;
}
