/** The environment variables, volumes and mount paths that a KvorumCluster cannot add to its pods. */
import { environmentVariableNames } from '../../../platform/configuration/setting-name.js';

/**
 * The worker settings that the operator controls. Overriding one could disable authentication, give a worker
 * the wrong identity or data, or make it disagree with the controller.
 */
const reservedSettings = [
  ...['id', 'clusterId', 'deploymentId', 'dataDir', 'config', 'host', 'port', 'peerPort', 'opsPort'],
  ...['clusterKeyFile', 'accessPolicyFile', 'waitForAccessPolicy', 'allowUnauthenticatedLoopback'],
  ...['auditLevel', 'allowedHosts', 'allowedOrigins', 'tls', 'tlsCert', 'tlsKey'],
  ...['backupCredentials', 'backupIdentity', 'readMode', 'shutdownDelayMs', 'logLevel', 'logFormat'],
  ...['degradedLatencyMs', 'loopbackPort', 'memoryLimit'],
  ...['heartbeatIntervalMs', 'heartbeatTimeoutMs', 'maxConcurrentTransfers', 'maxTransferRate'],
];

/** All spellings of the variables of the reserved settings. */
export const reservedVariables = reservedSettings.flatMap(environmentVariableNames);

export const reservedVolumes = [
  ...['data', 'tmp', 'cluster-key', 'tls'],
  ...['backup-credentials', 'backup-identity', 'backups', 'scratch'],
];

/** Matches the directories that Kvorum uses, their contents, and the parent of `/etc/kvorum`. */
const reservedMountPaths = '^/(etc/?|(app|data|tmp|backups|scratch|etc/kvorum)(/.*)?)$';

export function isReservedMountPath(path: string): boolean {
  return new RegExp(reservedMountPaths).test(path);
}

/** The CEL rule with which the API server rejects a reserved mount path. */
export const reservedMountPathRule = `!self.matches('${reservedMountPaths}')`;
