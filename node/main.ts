/**
 * Entry point of the worker process. Reads the settings, opens the database files, connects to other workers,
 * starts the client API, and shuts down gracefully. This is the only module that chooses the real
 * implementations of the I/O interfaces in `ports.ts`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { readWorkerConfiguration } from './config.js';
import { createAuthorizer } from './rest/auth/create-authorizer.js';
import { createApi, type Api } from './rest/api.js';
import { createClientTls } from './rest/server/client-tls.js';
import { createOpsServer } from './rest/ops-server.js';
import { registerGatewayMetrics } from './rest/api-metrics.js';
import {
  createBackupHandlers,
  createKeyRestoreSupervisor,
  createRestorer,
} from './backup/create-supervisors.js';
import { Gateway } from './cluster/coordinator/gateway.js';
import { TcpControllerConnections } from './cluster/peers/tcp-controller-connections.js';
import { TcpListener } from './cluster/peers/tcp-listener.js';
import { createGatewayTransport, TcpPeerConnections } from './cluster/peers/tcp-peers.js';
import { releaseDiskReserve } from './storage/disk-reserve.js';
import { waitForLostFile } from './storage/file-monitor.js';
import { monitorFreeSpace } from './storage/free-space-monitor.js';
import { PolicyFile } from './storage/policy-file.js';
import { quarantineLocalStore, openLocalStore, type LocalStore } from './storage/open-local-store.js';
import { deleteQuarantinedStore, type QuarantineKind } from './storage/quarantine.js';
import {
  DataLossError,
  StoreIdentityMismatchError,
  DataDirectoryLockedError,
} from './storage/storage-error.js';
import { runAndLogPendingUnquarantine } from './storage/unquarantine.js';
import { PeerMessageDispatcher } from './cluster/peers/peer-message-dispatcher.js';
import { RestoreStagingDirectory } from './backup/restore/staging-directory.js';
import { withBackendTracing, withReplicaTracing } from './telemetry/tracing.js';
import { registerStorageMetrics, registerWorkerMetrics } from './telemetry/metrics/worker-collector.js';
import { createStatusProviders, createWorkerProbes } from './telemetry/status/status-providers.js';
import { ConfigRejectionTracker } from './telemetry/status/rejected-configuration.js';
import { Worker } from './replica/worker.js';
import { LatencyHistory } from '../core/status-snapshot/latency-history.js';
import {
  backupCredentialsVariable,
  setDecryptionKeyVariable,
} from '../platform/configuration/backup-decryption-key-setting.js';
import { LoopbackAuthBypass } from '../platform/http/loopback-auth-bypass.js';
import { SystemClock } from '../platform/time/clock.js';
import { checksum } from '../platform/checksum.js';
import { EndOfTickScheduler } from '../platform/time/end-of-tick.js';
import { listenOnAddress } from '../platform/listen.js';
import { createLogger, createLogCounts } from '../platform/logger.js';
import { registerProcessMetrics } from '../platform/metrics/process-collector.js';
import { Metrics } from '../platform/metrics/metrics.js';
import {
  errorLogFields,
  exitOnUncaughtError,
  failureExitCode,
  exitWithStartupError,
  stopOnSignals,
} from '../platform/process-lifecycle.js';
import { prepareDataDirectory } from '../platform/data-directory.js';
import { randomId } from '../platform/random.js';
import { StartupError } from '../platform/startup-error.js';
import { Shutdown } from '../platform/shutdown.js';
import { watchKeyFile } from '../platform/stream/key-file.js';
import { ClusterKeyError } from '../platform/stream/cluster-keys.js';
import { createStreamSettings } from '../platform/stream/framed-stream.js';
import { StreamMetrics } from '../platform/stream/stream-metrics.js';
import { SliceScheduler } from '../platform/time/slice-scheduler.js';
import { ThreadClock } from '../platform/time/thread-clock.js';
import { Ticker } from '../platform/time/ticker.js';
import { startTracer } from '../platform/traces/start-tracer.js';
import type { Tracer } from '../platform/traces/tracer.js';
import type { RingRecord } from '../core/ring/ring-record.js';
import { rejectObsoleteFiles, storePaths } from './storage/local-store-directory.js';
import { planMemory } from '../core/memory/memory-plan.js';

// A small buffer, such as the incomplete request of an idle connection, keeps its whole pool block alive. The memory
// plan does not allow for the default of 64 KiB.
Buffer.poolSize = 8 * 1024;

/**
 * Time allowed at shutdown for finishing responses, such as large values to slow clients, in milliseconds.
 */
const responseTimeoutMs = 10_000;
const closeTimeoutMs = 10_000;
const stepTimeoutMs = 1_000;
const handoverPollMs = 20;
/**
 * Number of extra event loop iterations that the worker runs after its shutdown delay, before it closes the
 * client API. If the process was starved of CPU, the delay can end while requests are still unread in the
 * socket buffers. The extra iterations let the worker read them.
 */
const finalIterations = 20;
/**
 * Factor by which the worker's periodic timer slows down while the worker is idle. With the default settings,
 * the slower timer still fires twice per heartbeat interval, so heartbeats stay on time. A message from the
 * controller restores the normal speed.
 */
const idleTicks = 5;

const fileLockMessages = {
  written: 'a database file is locked by another process; waiting until it is released',
  read: 'another process has a read transaction open on a database file; the write-ahead log grows until it closes',
};

const configuration = readWorkerConfiguration();
const { id, clusterId, dataDir, values, limits } = configuration;
const logCounts = createLogCounts();
const { logLevel: level, logFormat: format } = values;
const logger = createLogger({ level, format, fields: { name: id }, counts: logCounts });
exitOnUncaughtError(logger);
// Read by the child processes that create and restore backups.
if (values.backupCredentials !== '') process.env[backupCredentialsVariable] = values.backupCredentials;
setDecryptionKeyVariable(values.backupIdentity);
/** Stores the access policy that the cluster distributes. Undefined if the policy comes from a file. */
const policyFile = values.accessPolicyFile === '' ? new PolicyFile(dataDir, logger) : undefined;
const rejected = new ConfigRejectionTracker();
try {
  for (const warning of configuration.warnings) logger.warn('setting ignored', { warning });
  rejectObsoleteFiles(storePaths(dataDir));
  prepareDataDirectory(dataDir, /^(lock|log|table)\.db(-wal|-shm)?$/);
  await serve(await createComponents());
} catch (error) {
  if (error instanceof StartupError) await exitWithStartupError(logger, error.message, error.isTransient);
  if (error instanceof DataDirectoryLockedError) await exitWithStartupError(logger, error.message, true);
  if (error instanceof StoreIdentityMismatchError || error instanceof ClusterKeyError)
    await exitWithStartupError(logger, error.message);
  logger.error('failed to start the worker', errorLogFields(error));
  process.exit(failureExitCode);
}

async function createComponents() {
  const keys = watchKeyFile(values.clusterKeyFile, logger);
  const clock = new SystemClock();
  const endOfTick = new EndOfTickScheduler();
  const metrics = new Metrics({ enabled: values.metrics, perPartition: values.metricsPerPartition });
  registerProcessMetrics(metrics, logCounts);
  const bootId = randomId();
  const identity = { id, clusterId, deploymentId: values.deploymentId, bootId };
  const tracer = await startWorkerTracer();
  const store = await openStore(bootId, endOfTick, (partition): void => worker.foundCorruption(partition));
  const { storeId, bootCount } = store.recovered;
  const streamMetrics = new StreamMetrics(metrics);
  const streams = {
    self: { role: 'worker' as const, ...identity, storeId, bootCount, pid: process.pid },
    keys,
    settings: createStreamSettings(limits, clock, endOfTick, streamMetrics.traffic),
    connectTimeoutMs: limits.peerConnectTimeoutMs,
    helloTimeoutMs: limits.peerIdleTimeoutMs,
    logger,
    metrics: streamMetrics,
    seen: (peer: string, storeId?: string) => worker.recordedBoot(peer, storeId),
  };
  const restorer = createRestorer(configuration, { clock, store, logger, end: () => worker.end() });
  const tablePath = store.paths.table;
  const peers: TcpPeerConnections = new TcpPeerConnections(streams, () => inbox);
  const controllers: TcpControllerConnections = new TcpControllerConnections(logger, () => inbox);
  const worker: Worker = new Worker({
    ...identity,
    limits,
    reads: values.readMode,
    recovered: store.recovered,
    clock,
    log: store.log,
    table: store.table,
    peers,
    queuedTo: (peer) => peers.loadOf(peer)?.urgentBytes ?? 0,
    resourceUsage: measureResourceUsage(streamMetrics, () => ticker),
    controllers,
    access: policyFile,
    rejectedConfiguration: rejected.kinds,
    restorer,
    backups: createBackupHandlers({ id, logger, tablePath, controllers, worker: () => worker }),
    keyRestores: createKeyRestoreSupervisor(configuration, controllers, () => gateway),
    checksum,
    defer: endOfTick.defer,
    timesWrites: metrics.enabled,
    observe: ({ message, fields }) => logger.info(message, fields),
    deleteQuarantined: (number) => void deleteQuarantined(number),
    stop: (reason, isKept) => void quarantineAndExit(store, reason, isKept ? 'kept' : 'disowned'),
  });
  worker.stats.keepsTimes = tracer !== null;
  const gateway: Gateway = new Gateway({
    bootId,
    id,
    limits,
    clock,
    local: tracer === null ? worker : withReplicaTracing(worker, tracer, clock),
    traces: tracer !== null,
    memory: worker.memory,
    ...createGatewayTransport(peers, planMemory(limits.memoryLimit).sendQueues),
    isDegraded: (peer) => worker.degradedWorkers().some((found) => found.id === peer),
    defer: endOfTick.defer,
    nextSlice: new SliceScheduler(clock).next,
    checksum,
  });
  const ticker: Ticker = createTicker(worker, gateway);
  const inbox: PeerMessageDispatcher = new PeerMessageDispatcher(worker, gateway, () => ticker.wake());
  const components = { bootId, store, worker, gateway, restorer, ticker, peers, controllers, tracer, keys };
  return { ...components, streams, clock, metrics };
}

function startWorkerTracer(): Promise<Tracer | null> {
  const { tracesEndpoint: endpoint, traceSampleRatio: ratio } = values;
  return startTracer({ endpoint, ratio, service: 'kvorum-worker', instance: id });
}

function measureResourceUsage({ traffic }: StreamMetrics, ticker: () => Ticker) {
  const thread = new ThreadClock();
  return () => ({
    cpuMs: thread.cpuDemandMs(),
    peerBytes: traffic.sent + traffic.received,
    lagMs: ticker().takeLagMs(),
  });
}

function createTicker(worker: Worker, gateway: Gateway): Ticker {
  return new Ticker(
    () => {
      worker.tick();
      gateway.tick();
      return worker.isIdle && gateway.isIdle ? 'idle' : 'busy';
    },
    { everyMs: limits.tickIntervalMs, idleMs: idleTicks * limits.tickIntervalMs },
  );
}

type Components = Awaited<ReturnType<typeof createComponents>>;

async function serve(components: Components): Promise<void> {
  const { bootId, store, worker, gateway, ticker, peers, tracer, keys, streams, clock, metrics } = components;
  const tls = createClientTls(values, keys, logger, rejected);
  const authorizer = createAuthorizer(values, { keys, policyFile, metrics, logger, rejected, tls, worker });
  let leaving = false;
  worker.onRingChange((ring) => {
    components.restorer.ringChanged(ring, store.recovered.storeId);
    gateway.ringChanged();
  });
  worker.onBeforeCut(() => gateway.checkpointClocks());
  const latency = new LatencyHistory();
  const sources = {
    id,
    worker,
    pidOf: (peer: string) => peers.pidOf(peer),
    isLeaving: () => leaving,
    isPolicyMissing: () => authorizer.isPolicyMissing,
    tls,
    rejected,
    keys,
    now: () => clock.now(),
    activity: { worker: id, bootId, directory: dataDir, latency, wall: () => clock.wall() },
  };
  registerWorkerMetrics(metrics, { ...sources, peers });
  registerStorageMetrics(metrics, store);
  registerGatewayMetrics(metrics, gateway);
  const api = createApi({
    workerId: id,
    memory: worker.memory,
    store: tracer === null ? gateway : withBackendTracing(gateway, tracer, clock),
    statusProviders: createStatusProviders(sources),
    probes: createWorkerProbes(sources),
    isUnfit: () => worker.unfitReason() !== null,
    limits,
    clock,
    logger,
    metrics,
    latency,
    authorizer,
    tls,
    loopbackBypass: new LoopbackAuthBypass(values.allowUnauthenticatedLoopback),
    allowedHosts: values.allowedHosts,
    allowedOrigins: values.allowedOrigins,
    statusPageUrl: values.statusPageUrl,
  });
  const { host } = values;
  const listener = new TcpListener({ ...streams, faults: api.faults }, peers, components.controllers);
  const peerPort = await listener.listen({ host, port: values.peerPort });
  const port = await listenOnAddress(api.server, host, values.port);
  if (values.loopbackPort > 0) await listenOnAddress(api.loopbackServer, '127.0.0.1', values.loopbackPort);
  if (values.opsPort > 0) {
    const opsServer = createOpsServer({ probes: createWorkerProbes(sources), metrics }, api.faults);
    await listenOnAddress(opsServer.server, host, values.opsPort);
  }
  worker.start();
  ticker.start();
  monitorFreeSpace(dataDir, worker, store);
  const { storeId, bootCount, replicas } = store.recovered;
  const found = { storeId, bootCount, replicas: replicas.length, memoryLimit: limits.memoryLimit };
  logger.info('worker started', { host, port, peerPort, pid: process.pid, ...found });
  installShutdown(components, listener, api, () => (leaving = true));
}

/**
 * Opens this worker's database files (the local store). If they have lost data, moves them to quarantine and
 * creates an empty store, which is then rebuilt from other workers.
 */
async function openStore(
  bootId: string,
  endOfTick: EndOfTickScheduler,
  onCorruption: (partition: number | null) => void,
): Promise<LocalStore> {
  const open = () =>
    openLocalStore(dataDir, {
      clusterId,
      newStoreId: randomId(),
      boot: { worker: id, bootId },
      limits,
      endOfTurn: endOfTick.flush,
      afterTurn: endOfTick.last,
      onCorruption: (partition) => {
        logger.error('corruption detected in the table', { event: 'corruption_detected', partition });
        onCorruption(partition);
      },
      onLocked: ({ reason, ...lock }) => logger.warn(fileLockMessages[reason], { ...lock }),
      onFailure: (error) => {
        logger.error('disk I/O failed', errorLogFields(error));
        process.exit(failureExitCode);
      },
    });
  if (releaseDiskReserve(dataDir)) logger.warn('disk is full; released the reserved space to start');
  runAndLogPendingUnquarantine(dataDir, logger);
  if (new RestoreStagingDirectory(dataDir).installMarked(clusterId, id))
    logger.info('installed the local store that was restored from a backup');
  try {
    return await open();
  } catch (error) {
    if (!(error instanceof DataLossError)) throw error;
    logger.error('data loss detected in local store; quarantining its files', {
      event: 'corruption_detected',
      reason: error.message,
    });
    quarantine();
    return open();
  }
}

/** Takes this worker's database files out of use by renaming them, and logs their new names. */
function quarantine(kind?: QuarantineKind): void {
  const files = quarantineLocalStore(dataDir, clusterId, id, kind);
  logger.error('local store quarantined', { event: 'store_quarantined', files });
}

/**
 * Deletes a set of database files that this worker took out of use (quarantined) earlier. `number` identifies
 * the set. A failure is only logged: the files then still appear in the worker's status reports, so the
 * controller requests their deletion again.
 */
async function deleteQuarantined(number: number): Promise<void> {
  await deleteQuarantinedStore(dataDir, number).catch((error: unknown) =>
    logger.warn('failed to delete quarantined files', { number, ...errorLogFields(error) }),
  );
}

/** Quarantines the local store and exits. The supervisor restarts the process. */
async function quarantineAndExit(store: LocalStore, reason: string, kind: QuarantineKind): Promise<never> {
  logger.error('the worker must restart', { reason });
  // The final checkpoint fails on a full disk. That is acceptable, because the files are needed only for
  // manual review.
  await store
    .close()
    .catch((error: unknown) => logger.warn('failed to close the local store', errorLogFields(error)));
  quarantine(kind);
  process.exit(failureExitCode);
}

function installShutdown(
  { store, worker, ticker, peers, controllers, restorer, tracer }: Components,
  listener: TcpListener,
  api: Api,
  onLeave: () => void,
): void {
  const shutdown = new Shutdown(logger, (code) => process.exit(code));
  let handOver = true;
  shutdown.addStep('hand over primaries', values.handoverTimeoutMs, async () => {
    onLeave();
    api.leave();
    worker.leave();
    // Wait until the ring lists other primaries. A worker that has only stopped serving is still needed as a
    // voter while its successor is selected.
    while (handOver && isPrimaryOfAny(worker.ring())) await sleep(handoverPollMs);
  });
  shutdown.addStep('wait for load balancers', values.shutdownDelayMs + stepTimeoutMs, async () => {
    await sleep(handOver ? values.shutdownDelayMs : 0);
    // If the process was starved of CPU, the timer above can fire before pending requests have been read.
    for (let turn = 0; turn < finalIterations; turn += 1) await sleep(1);
  });
  let apiClosed: Promise<void> | undefined;
  const closeApi = () => (apiClosed ??= api.close(responseTimeoutMs));
  shutdown.addStep('finish requests', responseTimeoutMs + stepTimeoutMs, closeApi);
  shutdown.addStep('close peer connections', stepTimeoutMs, () => {
    ticker.stop();
    worker.end();
    listener.close();
    peers.close();
    controllers.close();
    restorer.close();
  });
  shutdown.addStep('close the local store', closeTimeoutMs, () => store.close());
  if (tracer !== null) shutdown.addStep('flush traces', stepTimeoutMs, () => tracer.close());
  const stop = (reason: string) => void shutdown.stop(reason, 0);
  // The whole cluster is stopping, so no worker can take over.
  const stopAll = (reason: string) => {
    handOver = false;
    if (!shutdown.isStopping) stop(reason);
  };
  // Closing the store saves the contents of a deleted WAL, which an immediate exit would lose.
  void waitForLostFile([store.paths.log, store.paths.table]).then((reason) => {
    if (shutdown.isStopping || store.isClosed()) return;
    logger.error('the worker must restart', { reason });
    handOver = false;
    void shutdown.stop(reason, failureExitCode);
  });
  stopOnSignals((reason, launcherGone) => (launcherGone ? stopAll(reason) : stop(reason)));
  process.on('message', (message) => {
    if (message === 'close-api') void closeApi().then(() => process.send?.('api-closed', () => undefined));
    if (message === 'stop-all') stopAll('the cluster is stopping');
  });
}

function isPrimaryOfAny(ring: RingRecord | null): boolean {
  return ring?.partitions.some(({ primary }) => primary.id === id) ?? false;
}
