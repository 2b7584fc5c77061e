/** The operations that read or enforce the expiry time of a key. */
import { buildDeleteChange } from '../protocol/wire/log-entry-changes.js';
import { clockTickPlaceholderKey } from '../protocol/model/internal-keys.js';
import { isRuleEnabled } from '../safety-rules.js';
import { type OperationDefinition, readMetadataOf } from './definition.js';
import { remainingTtlMs } from '../protocol/model/row-metadata.js';

/** Returns the remaining TTL of a key. */
export const readTtl: OperationDefinition<'readTtl'> = {
  readSet: readMetadataOf,
  locks: ({ key }) => ({ shared: [key] }),
  writeClass: 'read',
  evaluate: ({ type, key }, view) => ({
    changes: [],
    result: { type, expiresInMs: remainingTtlMs(view.get(key)?.metadata, view.logTime) },
  }),
};

/** Deletes a key if its expiry time is still `expiresAt` and has passed. */
export const deleteExpired: OperationDefinition<'deleteExpired'> = {
  readSet: readMetadataOf,
  locks: ({ key }) => (isRuleEnabled('expiry-waits-for-locks') ? { exclusive: [key] } : {}),
  writeClass: 'delete',

  evaluate({ type, key, expiresAt }, view) {
    const row = view.get(key);
    const isCurrent = row?.metadata?.expiresAt === expiresAt || !isRuleEnabled('expiry-rechecks-ttl');
    const isDue = row !== null && isCurrent && expiresAt <= view.logTime;
    return { changes: isDue ? [{ ...buildDeleteChange(key), isExpired: true }] : [], result: { type } };
  },
};

/** Changes no data, but adds a log entry, which records the log time. */
export const checkpointClock: OperationDefinition<'checkpointClock'> = {
  readSet: () => [],
  locks: () => ({}),
  writeClass: 'update',
  evaluate: ({ type }) => ({ changes: [buildDeleteChange(clockTickPlaceholderKey)], result: { type } }),
};
