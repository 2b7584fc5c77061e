/** Plans the processes of a local cluster, with their ports and arguments. It does not start them. */
import { hostAndPort, httpUrl } from '../../core/address.js';
import { parseTarget } from '../../core/backup/target-spec.js';
import path from 'node:path';
import { allowedOriginSettings } from '../../platform/configuration/shared-settings.js';
import { effectiveTlsMode } from '../../platform/configuration/tls-settings.js';
import type { CertificateFiles } from '../../platform/tls/server-certificate.js';
import { limitSettings } from '../../platform/configuration/limit-settings.js';
import { observabilitySettings } from '../../platform/configuration/observability-settings.js';
import { workerNodeOptions } from '../../platform/node-options.js';
import { flagNames } from '../../platform/configuration/setting-name.js';
import { peerPortBase, type LauncherSettingValues } from './config.js';
import type { DataDirectory } from './data-directory.js';
import { backupSettings } from '../../platform/configuration/backup-settings.js';
import type { Settings } from '../../platform/configuration/setting.js';

export interface PlannedPort {
  port: number;
  /** The port's purpose, for error messages. */
  purpose: string;
}

export interface PlannedProcess {
  name: string;
  role: 'controller' | 'worker';
  url: string;
  nodeOptions: readonly string[];
  /** Entry point, relative to the root of the compiled tree. */
  program: string;
  arguments: string[];
  logFile: string;
  ports: PlannedPort[];
}

/**
 * Returns the command line and ports of each process in a local cluster: first the controller, then the
 * workers.
 *
 * @param given - The settings that the user set explicitly.
 */
export function planProcesses(
  values: LauncherSettingValues,
  given: ReadonlyMap<string, string>,
  data: DataDirectory,
  /** The serving certificate of the workers; null if TLS is disabled. */
  certificate: CertificateFiles | null = null,
): PlannedProcess[] {
  const { host, port, workers, logLevel, acceptDataLoss, readMode } = values;
  const { clusterId, partitions, replicationFactor, replicationFactorChosen } = data.metadata;
  const shared = [
    ...['--cluster-id', clusterId, '--deployment-id', data.deploymentId, '--cluster-key-file', data.keyFile],
    ...['--host', host, '--log-level', logLevel],
    ...formatSharedFlags(given),
  ];
  // A wildcard listen address cannot be used as a destination.
  const connectHost = host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host;
  const names = Array.from({ length: workers }, (_, index) => `worker-${index + 1}`);
  const clientPort = (index: number) => port + 1 + index;
  const peerPort = (index: number) => peerPortBase(values) + 1 + index;
  const list = names.map(
    (name, index) => `${name}@${hostAndPort(connectHost, peerPort(index))}:${clientPort(index)}`,
  );
  const controller: PlannedProcess = {
    name: 'controller',
    role: 'controller',
    url: httpUrl(connectHost, port),
    nodeOptions: [],
    program: path.join('operator', 'main.js'),
    arguments: [
      ...['--data-dir', data.processDirectory('controller'), '--port', String(port)],
      ...['--workers', list.join(','), '--partitions', String(partitions)],
      ...(effectiveTlsMode(values) === 'required' ? ['--client-tls'] : []),
      ...(acceptDataLoss === '' ? [] : ['--accept-data-loss', acceptDataLoss]),
      ...(data.restore === '' ? [] : ['--restore', data.restore]),
      ...backupArguments(values.backupTarget, given),
      ...['--replication-factor', String(replicationFactorChosen ? replicationFactor : 0)],
      ...shared,
    ],
    logFile: data.logFile('controller'),
    ports: [{ port, purpose: 'controller' }],
  };
  const planned = names.map((name, index): PlannedProcess => ({
    name,
    role: 'worker',
    url: httpUrl(connectHost, clientPort(index), effectiveTlsMode(values) === 'required'),
    nodeOptions: workerNodeOptions(values.memoryLimit),
    program: path.join('node', 'main.js'),
    arguments: [
      ...['--id', name, '--data-dir', data.processDirectory(name), '--read-mode', readMode],
      ...securityArguments(values, certificate),
      // The workers share any container, so none may assume its whole limit.
      ...(given.has('memoryLimit') ? [] : ['--memory-limit', String(values.memoryLimit)]),
      ...['--status-page-url', `${controller.url}/`],
      ...['--port', String(clientPort(index)), '--peer-port', String(peerPort(index))],
      ...shared,
    ],
    logFile: data.logFile(name),
    ports: [
      { port: clientPort(index), purpose: `${name} client connections` },
      { port: peerPort(index), purpose: `${name} peer connections` },
    ],
  }));
  return [controller, ...planned];
}

/**
 * Returns the controller's backup options. A relative directory is resolved against the launcher's working
 * directory.
 */
function backupArguments(backupTarget: string, given: ReadonlyMap<string, string>): string[] {
  const target = parseTarget(backupTarget);
  const location = target !== null && 'folder' in target ? path.resolve(target.folder) : backupTarget;
  const { backupTarget: _resolvedAbove, ...others } = backupSettings;
  return [...(backupTarget === '' ? [] : ['--backup-target', location]), ...givenArguments(others, given)];
}

/** Returns a worker's options for access control and TLS. */
function securityArguments(values: LauncherSettingValues, certificate: CertificateFiles | null): string[] {
  const { accessPolicyFile: file, auditLevel } = values;
  const rules = file === '' ? [] : ['--access-policy-file', path.resolve(file), '--audit-level', auditLevel];
  if (certificate === null) return rules;
  const [cert, key] = [path.resolve(certificate.tlsCert), path.resolve(certificate.tlsKey)];
  return [...rules, '--tls', effectiveTlsMode(values), '--tls-cert', cert, '--tls-key', key];
}

/** Returns the explicitly given settings that all processes share, as command-line options. */
export function formatSharedFlags(given: ReadonlyMap<string, string>): string[] {
  return givenArguments({ ...limitSettings, ...observabilitySettings, ...allowedOriginSettings }, given);
}

/** Returns command-line options for those of `settings` that were given explicitly. */
function givenArguments(settings: Settings, given: ReadonlyMap<string, string>): string[] {
  return Object.entries(settings).flatMap(([key, setting]) => {
    const value = given.get(key);
    const [flag] = flagNames(key);
    if (value === undefined || flag === undefined) return [];
    if (setting.placeholder !== '') return [flag, value];
    return [setting.parse(value) === true ? flag : flag.replace('--', '--no-')];
  });
}
