/**
 * The names that settings had in release 0.2.0. They are still accepted as flags, environment variables and
 * configuration file keys, with a deprecation warning.
 */
import { environmentVariableNames, configFileKeys } from './setting-name.js';

interface DeprecatedSetting {
  /**
   * The setting's name in release 0.2.0, from which its old flag, environment variable and configuration file
   * key are derived.
   */
  key: string;
  /** The values that were renamed, from the old to the current spelling. */
  values?: Readonly<Record<string, string>>;
}

/** The deprecated name of each renamed setting, by its current key. */
export const deprecatedSettings: Readonly<Record<string, DeprecatedSetting>> = {
  acceptDataLoss: { key: 'acceptLoss' },
  accessPolicyFile: { key: 'access' },
  allowUnauthenticatedLoopback: { key: 'localDoor' },
  auditLevel: { key: 'audit', values: { off: 'none' } },
  backupRecipients: { key: 'backupEncryptTo' },
  backupRetention: { key: 'backupKeep' },
  backupSchedule: { key: 'backupAt' },
  backupTarget: { key: 'backupTo' },
  deploymentId: { key: 'home' },
  fenceTimeoutMs: { key: 'fenceMs' },
  handoverTimeoutMs: { key: 'handoverMs' },
  heartbeatIntervalMs: { key: 'heartbeatMs' },
  heartbeatTimeoutMs: { key: 'suspicionMs' },
  idempotencyMinTtlMs: { key: 'idempotencyLeastMs' },
  idempotencyTtlMs: { key: 'idempotencyMs' },
  idleHeartbeatIntervalMs: { key: 'idleRenewalMs' },
  leaderElectLeaseDurationMs: { key: 'leaseDurationMs' },
  leaderElectRetryPeriodMs: { key: 'leaseRetryMs' },
  logArchiveIntervalMs: { key: 'backupLogEveryMs' },
  logArchiveRetentionMs: { key: 'backupLogKeepMs' },
  maxApplyLagBytes: { key: 'applyLagBytesMax' },
  maxApplyLagEntries: { key: 'applyLagEntriesMax' },
  maxConcurrentTransfers: { key: 'copiesMax' },
  maxFailedProbes: { key: 'probesMax' },
  maxIdempotencyKeysPerPartition: { key: 'idempotencyKeysPerPartitionMax' },
  maxKeyBytes: { key: 'keyBytesMax' },
  maxLogBytesPerPartition: { key: 'logBytesPerPartitionMax' },
  maxPeerQueueBytes: { key: 'peerQueueBytesMax' },
  maxSyncBytes: { key: 'syncBytesMax' },
  maxTransferRate: { key: 'copyBytesPerSecondMax' },
  maxUncommittedBytes: { key: 'uncommittedBytesMax' },
  maxUncommittedEntries: { key: 'uncommittedEntriesMax' },
  maxValueBytes: { key: 'valueBytesMax' },
  peerConnectTimeoutMs: { key: 'peerConnectMs' },
  peerIdleTimeoutMs: { key: 'peerSilentMs' },
  probeTimeoutMs: { key: 'probeMs' },
  readLeaseDurationMs: { key: 'leaseMs' },
  readLeaseIdleTimeoutMs: { key: 'leaseIdleMs' },
  readLeaseMarginMs: { key: 'leaseMarginMs' },
  readLeaseRenewIntervalMs: { key: 'leaseRenewalMs' },
  readMode: { key: 'reads', values: { confirmed: 'quorum' } },
  reconfigurationBatchWaitMs: { key: 'commitReadyMs' },
  ringUpdateTimeoutMs: { key: 'casMs' },
  rowCacheSize: { key: 'knownRowsBytesMax' },
  shutdownDelayMs: { key: 'lingerMs' },
  sourceCluster: { key: 'store' },
  statusPageUrl: { key: 'livePage' },
  syncStallTimeoutMs: { key: 'syncProgressMs' },
  tickIntervalMs: { key: 'tickMs' },
  traceSampleRatio: { key: 'tracesRatio' },
  waitForAccessPolicy: { key: 'waitForAccess' },
  writePauseTimeoutMs: { key: 'holdMs' },
};

/**
 * Returns all names under which the setting `key` may appear in a configuration file. The preferred name
 * comes first, and deprecated names come last.
 */
export function acceptedSettingNames(key: string): string[] {
  const deprecated = deprecatedSettings[key];
  return [...configFileKeys(key), ...(deprecated === undefined ? [] : configFileKeys(deprecated.key))];
}

/**
 * Translates a setting's value from its spelling in release 0.2.0, such as `off` to `none`. A value that was
 * not renamed is returned unchanged.
 */
export function migrateDeprecatedValue(key: string, text: string): string {
  const values = deprecatedSettings[key]?.values ?? {};
  return Object.entries(values).find(([old]) => old === text)?.[1] ?? text;
}

/**
 * Returns a copy of a pod's environment variables in which each renamed variable is also set under its name
 * from release 0.2.0.
 *
 * During an upgrade or rollback, the pod may run the 0.2.0 image, which recognizes only the old names.
 * Without the old name of `KVORUM_WAIT_FOR_ACCESS_POLICY`, for example, such a worker would accept
 * unauthenticated clients.
 */
export function addDeprecatedEnvAliases(variables: Readonly<Record<string, string>>): Record<string, string> {
  const result = { ...variables };
  for (const [key, { key: oldKey, values = {} }] of Object.entries(deprecatedSettings)) {
    const text = variables[environmentVariableNames(key)[0] ?? ''];
    const [oldName] = environmentVariableNames(oldKey);
    if (text === undefined || oldName === undefined) continue;
    result[oldName] = Object.keys(values).find((old) => values[old] === text) ?? text;
  }
  return result;
}
