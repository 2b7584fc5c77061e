/**
 * Entry point of the controller (local mode) and the operator (Kubernetes mode). Reads the settings, wires up
 * the adapters and handles graceful shutdown. It is the only module that selects concrete adapters.
 */
import { hostname } from 'node:os';
import path from 'node:path';
import { noFaultTolerance } from '../core/control/status/fault-tolerance-status.js';
import {
  getDeploymentMode,
  processSettings,
  readControllerConfiguration,
  type ControllerConfiguration,
} from './config.js';
import { registerControllerMetrics } from './metrics/controller-collector.js';
import { OperatorStats } from './metrics/operator-stats.js';
import { backupHealth } from './backup/backup-health.js';
import { finalRestorePointTimeoutMs, writeFinalRestorePoint } from './backup/final-restore-point.js';
import { Controller, idleTickIntervalFactor } from './controller.js';
import { ClusterEvents } from './events/cluster-events.js';
import { readCrds } from './kubernetes/custom-resource-definition.js';
import { clusterIdOf } from './kubernetes/objects/cluster-spec.js';
import { InstrumentedTransport } from './kubernetes/api/instrumented-transport.js';
import { KubernetesOperator } from './kubernetes/kubernetes-operator.js';
import { kubernetesSettings, validateLeaseTiming } from './kubernetes/settings.js';
import { watchProcessExit } from './network/process-exit-detector.js';
import { TcpWorkerConnections } from './network/tcp-worker-connections.js';
import { EventFile } from './local/event-file.js';
import { startLocalBackups } from './local/local-backups.js';
import { LocalRingStore } from './local/local-ring-store.js';
import { fetchPublicJson } from './network/fetch-json.js';
import { StatusPage, type StatusPageOptions } from './status-page/status-page.js';
import { createStatusServer, type StatusSource } from './status-server.js';
import { SystemTimers } from './system-timers.js';
import { EndOfTickScheduler } from '../platform/time/end-of-tick.js';
import { listenOnAddress } from '../platform/listen.js';
import { createLogger, createLogCounts, type Logger } from '../platform/logger.js';
import { registerProcessMetrics, packageVersion } from '../platform/metrics/process-collector.js';
import { Metrics } from '../platform/metrics/metrics.js';
import { limitsFromSettings } from '../platform/configuration/limit-settings.js';
import {
  errorLogFields,
  exitOnUncaughtError,
  failureExitCode,
  readSettings,
  exitWithStartupError,
  stopOnSignals,
} from '../platform/process-lifecycle.js';
import { rejectObsoleteRingStore, prepareDataDirectory } from '../platform/data-directory.js';
import { randomId } from '../platform/random.js';
import { StartupError } from '../platform/startup-error.js';
import { Shutdown } from '../platform/shutdown.js';
import { watchKeyFile } from '../platform/stream/key-file.js';
import { ClusterKeyError } from '../platform/stream/cluster-keys.js';
import { createStreamSettings } from '../platform/stream/framed-stream.js';
import { StreamMetrics } from '../platform/stream/stream-metrics.js';
import { Ticker } from '../platform/time/ticker.js';
import { emptyPartitionCounts, type ClusterStatus } from '../core/control/status/cluster-status.js';
import type { ControllerStatusInput } from '../core/control/status/controller-status-input.js';
import { assessRestartSafety, type RestartSafety } from '../core/control/status/restart-safety.js';
import type { Limits } from '../core/limits.js';
import type { SettingValues } from '../platform/configuration/setting.js';
import { createActivityFetcher } from './status-page/activity-poller.js';
import type { DialerOptions } from '../platform/stream/stream-dialer.js';
import type { ControllerInbox } from './ports.js';
import type { Listener } from '../platform/admission/listener.js';

const ringFile = 'ring.json';
const stepTimeoutMs = 2_000;

const logCounts = createLogCounts();
const timers = new SystemTimers();
const stats = new OperatorStats();
const backup = () => backupHealth(stats, timers.wall());

function createMetrics(values: { metrics: boolean; metricsPerPartition: boolean }): Metrics {
  const metrics = new Metrics({ enabled: values.metrics, perPartition: values.metricsPerPartition });
  registerProcessMetrics(metrics, logCounts);
  return metrics;
}

interface Startup {
  logger: Logger;
  run: () => Promise<void>;
}

function prepareLocally(): Startup {
  const configuration = readControllerConfiguration();
  const { logLevel: level, logFormat: format } = configuration.values;
  const logger = createLogger({ level, format, fields: { name: 'controller' }, counts: logCounts });
  return { logger, run: () => runLocally(configuration, logger) };
}

type ConnectionOptions = Pick<DialerOptions, 'keys' | 'logger'> & { limits: Limits; metrics: StreamMetrics };

/** Creates the manager of a controller's TCP connections to the workers. */
function connectWorkers(
  self: { id: string; clusterId: string; deploymentId: string; bootId: string },
  { keys, limits, logger, metrics }: ConnectionOptions,
  inbox: () => ControllerInbox,
): TcpWorkerConnections {
  const options: DialerOptions = {
    self: { role: 'controller', ...self, storeId: '', bootCount: 0, pid: process.pid },
    settings: createStreamSettings(limits, timers, new EndOfTickScheduler(), metrics.traffic),
    connectTimeoutMs: limits.peerConnectTimeoutMs,
    helloTimeoutMs: limits.peerIdleTimeoutMs,
    keys,
    logger,
    metrics,
  };
  return new TcpWorkerConnections(options, inbox);
}

async function runLocally(configuration: ControllerConfiguration, logger: Logger) {
  const { clusterId, dataDir, values, limits, warnings } = configuration;
  for (const warning of warnings) logger.warn('setting ignored', { warning });
  rejectObsoleteRingStore(dataDir);
  prepareDataDirectory(dataDir, /^ring\.json/);
  const metrics = createMetrics(values);
  const bootId = randomId();
  const id = `controller-${bootId.slice(0, 8)}`;

  const keys = watchKeyFile(values.clusterKeyFile, logger);
  const options = { keys, limits, logger, metrics: new StreamMetrics(metrics) };
  const identity = { id, clusterId, deploymentId: values.deploymentId };
  const connections = connectWorkers({ ...identity, bootId }, options, () => controller);
  const controller: Controller = new Controller({
    ...identity,
    limits,
    partitionCount: values.partitions === 0 ? null : values.partitions,
    replicationFactor: values.replicationFactor === 0 ? null : values.replicationFactor,
    confirmedLossToken: () => values.acceptDataLoss,
    restore: values.restore,
    release: packageVersion(),
    clock: timers,
    ringStore: new LocalRingStore(path.join(dataDir, ringFile), limits.ringUpdateTimeoutMs),
    connections,
    stats,
    observe: (event) => {
      logger.info(event.message, event.fields);
      events.handle(event);
    },
    wake: () => ticks.wake(),
    stop: (reason) => {
      page.emit('Warning', 'ControllerHalted', reason);
      // The process keeps running, so that its status can report the problem to an administrator.
      logger.error('controller halted', { event: 'controller_halted', reason });
    },
  });

  const controllerView = () => controller.controllerView();
  const { heartbeatTimeoutMs } = limits;
  const source = { controller: id, heartbeatTimeoutMs, controllerView, active: () => id, backup };
  const fetchActivity = createActivityFetcher(keys);
  const page = createLocalStatusPage(dataDir, { streamId: bootId, source, fetchActivity, timers });
  const counts = () => controller.status().partitions;
  const shouldReportLoss = () => controller.ring() !== null;
  const events = new ClusterEvents(timers, { counts, shouldReportLoss }, page.emit);
  const isLeader = () => controllerView().halted === '';
  registerControllerMetrics(metrics, { controllerView, isLeader, stats, now: () => timers.now() });
  const backups = { clusterId, ...startLocalBackups(controller, values, timers, stats, keys) };
  const routes = { source: localStatusSource(controller, connections), viewers: page.viewers, backups };
  const listener = createStatusServer({ id, metrics, logger, allowedOrigins: values, ...routes });
  const port = await listenOnAddress(listener.server, values.host, values.port);
  page.emit('Normal', 'ControllerStarted', `${id} started`);
  controller.start();
  controller.workersExpected(values.workers.map((worker) => ({ ...worker, isSecure: values.clientTls })));
  const everyMs = limits.tickIntervalMs;
  const ticks = new Ticker(() => controller.tick(), { everyMs, idleMs: idleTickIntervalFactor * everyMs });
  ticks.start();
  logger.info('controller started', { id, clusterId, host: values.host, port, pid: process.pid });
  const shutdown = new Shutdown(logger, (code) => process.exit(code));
  const timeoutMs = finalRestorePointTimeoutMs.local;
  shutdown.addStep('write the final restore point', timeoutMs + stepTimeoutMs, async () => {
    const isArchived = await writeFinalRestorePoint(controller.log, timers, timeoutMs, (message) =>
      logger.info(message),
    );
    if (!isArchived) throw new Error('the log archive is incomplete');
  });
  shutdown.addStep('stop the controller', stepTimeoutMs, () => {
    ticks.stop();
    controller.stop();
    connections.close();
  });
  shutDownOnRequest(shutdown, listener);
}

function localStatusSource(controller: Controller, connections: TcpWorkerConnections): StatusSource {
  return {
    status: () => controller.status(),
    ring: () => controller.ring(),
    safety: () => safetyOf(controller.controllerView()),
    dataBrowser: () => dataBrowserOf(controller.status()),
    pidOf: (worker) => connections.pidOf(worker),
    notReady: () => notReadyLocally(controller),
    backup,
  };
}

/**
 * Creates the status page for local mode, and loads the cluster events that the previous controller process
 * saved in `dataDir`.
 */
function createLocalStatusPage(dataDir: string, options: StatusPageOptions): StatusPage {
  const eventFile = new EventFile(path.join(dataDir, `${ringFile}.events`));
  const page = new StatusPage({ ...options, persist: (events) => eventFile.write(events) });
  page.mergeEvents(eventFile.read());
  return page.startPolling();
}

function safetyOf(controllerView: ControllerStatusInput | null): RestartSafety[] | null {
  return controllerView?.view ? assessRestartSafety(controllerView) : null;
}

function dataBrowserOf({ workers }: ClusterStatus): string | null {
  const ready = workers.find(({ state }) => state === 'ready');
  return ready === undefined ? null : `${ready.url}/ui/`;
}

function notReadyLocally(controller: Controller): string | null {
  const { halted, record, waitingFor } = controller.controllerView();
  if (halted !== '') return halted;
  return record === null ? waitingFor : null;
}

/**
 * Starts the graceful `shutdown` when the process receives a termination signal or the launcher's request.
 * Also adds closing the HTTP server as the last shutdown step.
 */
function shutDownOnRequest(shutdown: Shutdown, listener: Listener): void {
  shutdown.addStep('close the HTTP server', stepTimeoutMs, () => listener.close());
  stopOnSignals((reason) => void shutdown.stop(reason, 0));
  process.on('message', (message) => {
    // A shutdown that a signal has begun may precede the last writes, so it is not confirmed to the launcher.
    if (message !== 'stop-all' || shutdown.isStopping) return;
    process.send?.('stopping', () => undefined);
    void shutdown.stop('the cluster is stopping', 0);
  });
}

const operatorSettings = { ...processSettings, ...kubernetesSettings };
type OperatorValues = SettingValues<typeof operatorSettings>;

/** The status that a standby operator reports. It has no information about the workers. */
const standbyStatus: ClusterStatus = {
  ringVersion: 0,
  epochCounter: 0,
  partitionCount: 0,
  replicationFactor: 0,
  phase: 'standby',
  message: 'standing by',
  waitingFor: 'the Lease, which another operator holds',
  workers: [],
  partitions: emptyPartitionCounts,
  faultTolerance: noFaultTolerance,
  unconfirmedDataLoss: null,
  minRollbackVersion: null,
};

function prepareOnKubernetes(): Startup {
  const description = 'Runs the Kubernetes operator of a Kvorum cluster.';
  const program = { name: 'kvorum-operator', description };
  const { values, warnings } = readSettings(program, operatorSettings, (given) => {
    const problems = [...limitsFromSettings(given).problems, ...validateLeaseTiming(given)];
    return given.cluster === null ? [...problems, '--cluster is required'] : problems;
  });
  const { logLevel: level, logFormat: format } = values;
  const logger = createLogger({ level, format, fields: { name: 'operator' }, counts: logCounts });
  for (const warning of warnings) logger.warn('setting ignored', { warning });
  return { logger, run: () => runOnKubernetes(values, logger) };
}

async function runOnKubernetes(values: OperatorValues, logger: Logger): Promise<void> {
  // Imported lazily: the Kubernetes client library is large, and local mode does not need it.
  const { readKubeConfiguration } = await import('./kubernetes/api/kube-configuration.js');
  const { ClientTransport } = await import('./kubernetes/api/client-transport.js');
  const { config, namespace } = readKubeConfiguration();
  const metrics = createMetrics(values);
  const streamMetrics = new StreamMetrics(metrics);
  const { limits } = limitsFromSettings(values);

  const identity = values.podName ?? `${hostname()}-${process.pid}`;

  const operator = new KubernetesOperator({
    transport: new InstrumentedTransport(new ClientTransport(config), timers, stats),
    stats,
    timers,
    namespace: values.namespace ?? namespace,
    cluster: values.cluster ?? '',
    identity,
    defaultImage: values.workerImage,
    leaseDurationMs: values.leaderElectLeaseDurationMs,
    leaseRetryMs: values.leaderElectRetryPeriodMs,
    limits,
    // Each controller that the operator starts gets its own connections.
    createConnections: (id, cluster, limits, inbox, keys) => {
      const self = {
        id,
        clusterId: clusterIdOf(cluster),
        deploymentId: cluster.deploymentId,
        bootId: randomId(),
      };
      return connectWorkers(self, { keys, limits, logger, metrics: streamMetrics }, inbox);
    },
    watchProcess: watchProcessExit,
    port: values.port,
    log: logger,
    emit: (type, reason, text) => page.emit(type, reason, text),
    mergeEvents: (events) => page.mergeEvents(events),
    definitions: readCrds(values.crdFile === 'none' ? undefined : values.crdFile),
    managesDefinitions: values.crdFile !== 'none',
    fetchPublic: fetchPublicJson,
  });
  const controllerView = () => operator.controllerView();
  const isLeader = () => operator.isActive;
  registerControllerMetrics(metrics, { controllerView, isLeader, stats, now: () => timers.now() });
  const { heartbeatTimeoutMs } = limits;
  const active = () => operator.active();
  const page = new StatusPage({
    streamId: randomId(),
    source: { controller: identity, heartbeatTimeoutMs, controllerView, active, backup },
    fetchActivity: createActivityFetcher(operator.keys),
    timers,
  }).startPolling();

  const routes = { source: operatorStatusSource(operator), viewers: page.viewers, isLoopbackOnly: true };
  const listener = createStatusServer({ id: identity, metrics, logger, allowedOrigins: values, ...routes });
  const port = await listenOnAddress(listener.server, values.host, values.port);
  if (values.loopbackPort > 0)
    await listenOnAddress(listener.loopbackServer, '127.0.0.1', values.loopbackPort);
  operator.start();
  logger.info('operator started', { identity, host: values.host, port, cluster: values.cluster });
  const shutdown = new Shutdown(logger, (code) => process.exit(code));
  const stopTimeoutMs = finalRestorePointTimeoutMs.kubernetes + 2 * stepTimeoutMs;
  shutdown.addStep('release the Lease', stopTimeoutMs, () => operator.stop());
  shutDownOnRequest(shutdown, listener);
}

function operatorStatusSource(operator: KubernetesOperator): StatusSource {
  return {
    status: () => operator.status() ?? standbyStatus,
    ring: () => operator.ring(),
    safety: () => safetyOf(operator.controllerView()),
    dataBrowser: () => null,
    pidOf: () => null,
    notReady: () => operator.notReady(),
    backup,
  };
}

const start = getDeploymentMode(process.env) === 'kubernetes' ? prepareOnKubernetes() : prepareLocally();
exitOnUncaughtError(start.logger);
try {
  await start.run();
} catch (error) {
  if (error instanceof StartupError)
    await exitWithStartupError(start.logger, error.message, error.isTransient);
  if (error instanceof ClusterKeyError) await exitWithStartupError(start.logger, error.message);
  start.logger.error('the controller cannot start', errorLogFields(error));
  process.exit(failureExitCode);
}
