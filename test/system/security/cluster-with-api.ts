/**
 * Test cluster of real workers and an in-process API server, with the operator components that deliver the
 * access policy: the watches, the controller with real peer connections, and the KvorumAccess reconciler.
 */
import { defaultLimits } from '../../../core/limits.js';
import { AccessReconciler } from '../../../operator/kubernetes/access/access-reconciler.js';
import { ClientTransport } from '../../../operator/kubernetes/api/client-transport.js';
import { ClusterResourceProvider } from '../../../operator/kubernetes/cluster-resource-provider.js';
import { ClusterWatches } from '../../../operator/kubernetes/cluster-watches.js';
import { ControllerHost } from '../../../operator/kubernetes/controller-host.js';
import { clusterIdOf, parseKvorumCluster } from '../../../operator/kubernetes/objects/cluster-spec.js';
import { RestoreReconciler } from '../../../operator/kubernetes/restores/restore-reconciler.js';
import { TcpWorkerConnections } from '../../../operator/network/tcp-worker-connections.js';
import { OperatorStats } from '../../../operator/metrics/operator-stats.js';
import { SystemTimers } from '../../../operator/system-timers.js';
import { createLogger } from '../../../platform/logger.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { createStreamSettings } from '../../../platform/stream/framed-stream.js';
import { StreamMetrics } from '../../../platform/stream/stream-metrics.js';
import { EndOfTickScheduler } from '../../../platform/time/end-of-tick.js';
import { FakeApiServer } from '../../support/fake-api/fake-api-server.js';
import { serveFakeApi, type FakeHttpServer } from '../../support/fake-api/http-server.js';
import { ManualCluster } from '../harness/manual-cluster.js';
import { testKeys } from '../../support/cluster-keys.js';
import { until } from '../../support/until.js';

const namespace = 'default';
const name = 'kv';
const apiVersion = 'kvorum.dev/v1alpha1';
const collection = `/apis/${apiVersion}/namespaces/${namespace}`;
const home = 'here';
const logger = createLogger({ level: 'silent', format: 'json', fields: {} });

export class ClusterWithApi {
  private operator: { host: ControllerHost; access: AccessReconciler; watches: ClusterWatches } | null = null;

  private restores: RestoreReconciler | null = null;

  private constructor(
    readonly api: FakeApiServer,
    readonly processes: ManualCluster,
    private readonly face: FakeHttpServer,
    private readonly workers: number,
  ) {}

  static async start(workers: number, spec: object): Promise<ClusterWithApi> {
    const processes = await ManualCluster.create(workers, `${namespace}/${name}`);
    const api = new FakeApiServer();
    const cluster = new ClusterWithApi(api, processes, await serveFakeApi(api), workers);
    cluster.create('kvorumclusters', 'KvorumCluster', name, { workers, partitions: 8, image: 'i', ...spec });
    for (let worker = 1; worker <= workers; worker += 1) cluster.startWorker(worker);
    return cluster;
  }

  startWorker(worker: number): void {
    this.processes.startWorker(worker, '--wait-for-access-policy');
  }

  create(resource: string, kind: string, called: string, spec: object): void {
    const body = { apiVersion, kind, metadata: { name: called }, spec };
    const { status } = this.api.handle({
      method: 'POST',
      path: `${collection}/${resource}`,
      query: {},
      body,
    });
    if (status !== 201) throw new Error(`${kind} ${called}: ${status}`);
  }

  remove(resource: string, called: string): void {
    this.api.handle({ method: 'DELETE', path: `${collection}/${resource}/${called}`, query: {} });
  }

  patch(spec: object): void {
    const path = `${collection}/kvorumclusters/${name}`;
    const contentType = 'application/merge-patch+json';
    this.api.handle({ method: 'PATCH', path, query: {}, body: { spec }, contentType });
  }

  /**
   * Starts the controller and waits for the initial ring. The access policy is not sent until `startAccess`.
   */
  async startOperator(): Promise<void> {
    const timers = new SystemTimers();
    const transport = new ClientTransport(this.face.config);
    const host = new ControllerHost({
      ...{ transport, timers, identity: 'operator', limits: defaultLimits, keys: testKeys },
      stats: new OperatorStats(),
      confirmedLossToken: () => '',
      onLogEvent: () => undefined,
      createConnections: (id, cluster, limits, inbox) => {
        const self = { id, clusterId: clusterIdOf(cluster), storeId: '', bootCount: 0, pid: 0 };
        return new TcpWorkerConnections(
          {
            self: { role: 'controller', ...self, deploymentId: home, bootId: id },
            keys: testKeys,
            settings: createStreamSettings(limits, timers, new EndOfTickScheduler()),
            connectTimeoutMs: limits.peerConnectTimeoutMs,
            helloTimeoutMs: limits.peerIdleTimeoutMs,
            logger,
            metrics: new StreamMetrics(new Metrics()),
          },
          inbox,
        );
      },
    });
    const warn = () => undefined;
    const place = { transport, timers, namespace, cluster: name, warn, info: warn };
    const watches = new ClusterWatches({ ...place, changed: () => void refresh() });
    const source = new ClusterResourceProvider({
      ...place,
      revision: 1,
      watch: watches.clusters,
      refreshed: warn,
    });
    // The reconciler does this in a complete operator.
    let refreshed = Promise.resolve();
    const refresh = () =>
      (refreshed = refreshed.then(() => source.refresh()).then(() => this.operator?.access.changed()));
    const readPublic = () => Promise.reject(new Error('there is nothing outside'));
    const access = new AccessReconciler({
      ...place,
      ...{ source, watches, host },
      schemaVersion: () => 0,
      fetchPublic: readPublic,
    });
    this.operator = { host, access, watches };
    watches.start();
    await until('the KvorumCluster', () => watches.clusters.get(name));
    const cluster = parseKvorumCluster(watches.clusters.get(name) ?? {}, null, { deploymentId: home });
    host.setLease(true);
    host.ensure(cluster, this.expected());
    await until('a ring', () => host.controller?.ring()?.partitions.every(({ epoch }) => epoch > 0) === true);
  }

  private expected() {
    return Array.from({ length: this.workers }, (_, index) => ({
      id: `worker-${index + 1}`,
      host: '127.0.0.1',
      peerPort: this.processes.peerPortOf(index + 1),
      clientPort: this.processes.portOf(index + 1),
      zone: '',
      node: '',
      ready: null,
      desiredState: 'stay' as const,
    }));
  }

  /** Creates a backup as the operator does for a KvorumBackup. */
  async backUp(directory: string): Promise<void> {
    const backups = this.operator?.host.controller?.backups;
    const started = backups?.start({ target: { folder: directory }, timeoutMs: 60_000, keepUntilMs: 0 });
    if (started === undefined || 'refused' in started)
      throw new Error(started?.refused ?? 'there is no operator');
    await until('a good backup', () => backups?.progress(started.id)?.phase === 'Completed');
  }

  /** Starts reconciling KvorumRestore objects. */
  startRestores(directory: string): void {
    const { operator } = this;
    this.restores = new RestoreReconciler({
      ...{ transport: new ClientTransport(this.face.config), timers: new SystemTimers() },
      ...{ namespace, cluster: name, emit: () => undefined, info: () => undefined, warn: () => undefined },
      restores: () => operator?.host.controller?.keyRestores ?? null,
      source: () => ({ target: { folder: directory }, sourceCluster: `${namespace}/${name}` }),
    });
    this.restores.start();
  }

  startAccess(): void {
    this.operator?.access.start();
  }

  /** Stops the operator and the API server. */
  async stopOperator(): Promise<void> {
    this.restores?.stop();
    this.operator?.access.stop();
    this.operator?.watches.stop();
    this.operator?.host.stop();
    this.operator = null;
    await this.face.close();
  }

  request(worker: number, target: string, token: string | null, init: RequestInit = {}): Promise<Response> {
    const headers: Record<string, string> = token === null ? {} : { Authorization: `Bearer ${token}` };
    return fetch(`http://127.0.0.1:${this.processes.portOf(worker)}${target}`, { ...init, headers });
  }

  async stop(): Promise<void> {
    if (this.operator !== null) await this.stopOperator();
    await this.processes.stop();
  }
}
