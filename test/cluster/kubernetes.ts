/** Accesses the Kubernetes objects of the cluster under test, in the test run's namespace. */
import { KubeConfig } from '@kubernetes/client-node';
import { ClientTransport } from '../../operator/kubernetes/api/client-transport.js';
import { run, waitFor } from './commands.js';

export interface Condition {
  type: string;
  status: string;
  reason: string;
  message: string;
  lastTransitionTime: string;
}

export interface KvorumClusterView {
  metadata: { generation: number };
  spec: { workers: number; image: string };
  status?: {
    observedGeneration?: number;
    phase?: string;
    message?: string;
    readyWorkers?: number;
    replicas?: number;
    partitions?: Record<string, number>;
    conditions?: Condition[];
  };
}

export interface PodView {
  metadata: { name: string; uid: string; deletionTimestamp?: string; labels: Record<string, string> };
  spec: { nodeName?: string; containers: { image: string; env?: { name: string; value?: string }[] }[] };
  status: {
    phase: string;
    podIP?: string;
    conditions?: Condition[];
    containerStatuses?: {
      image: string;
      restartCount: number;
      imageID: string;
      lastState?: { terminated?: { reason: string; exitCode: number } };
    }[];
  };
}

interface List<T> {
  items: T[];
}

export function isReady(pod: PodView): boolean {
  return pod.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') ?? false;
}

export class Kubernetes {
  private transport: ClientTransport | undefined;

  constructor(
    readonly namespace: string,
    /** Helm release name. It is also the name of the KvorumCluster and of the client Service. */
    readonly release: string,
  ) {}

  kubectl(commandArguments: string[], options: { input?: string; timeoutMs?: number } = {}): Promise<string> {
    return run('kubectl', ['--namespace', this.namespace, ...commandArguments], options);
  }

  async get<T>(...what: string[]): Promise<T> {
    return JSON.parse(await this.kubectl(['get', ...what, '--output=json', '--request-timeout=5s'])) as T;
  }

  /** Returns the KvorumCluster. Polling it with kubectl would take the CPU from the workers of a small host. */
  async cluster(): Promise<KvorumClusterView> {
    if (this.transport === undefined) {
      const config = new KubeConfig();
      config.loadFromDefault();
      this.transport = new ClientTransport(config);
    }
    const path = `/apis/kvorum.dev/v1alpha1/namespaces/${this.namespace}/kvorumclusters/${this.release}`;
    const response = await this.transport.request({ method: 'GET', path, timeoutMs: 5_000 });
    if (response.type !== 'done') throw new Error(`Cannot read ${path}: ${JSON.stringify(response)}`);
    return response.body as KvorumClusterView;
  }

  async condition(type: string): Promise<Condition | undefined> {
    const { status } = await this.cluster();
    return status?.conditions?.find((condition) => condition.type === type);
  }

  async pods(component: 'worker' | 'operator'): Promise<PodView[]> {
    const selector = `app.kubernetes.io/instance=${this.release},app.kubernetes.io/component=${component}`;
    return (await this.get<List<PodView>>('pods', `--selector=${selector}`)).items;
  }

  /** Returns the metrics of all operators in the Prometheus text format, fetched from inside `clientPod`. */
  async operatorMetrics(clientPod: string): Promise<string> {
    return (await this.metrics('operator', clientPod)).join('');
  }

  /** Returns the metrics of each pod in the Prometheus text format, fetched from inside `clientPod`. */
  async metrics(component: 'worker' | 'operator', clientPod: string): Promise<string[]> {
    const port = component === 'worker' ? 8082 : 8080;
    const urls = (await this.pods(component)).map(
      ({ status }) => `http://${status.podIP ?? ''}:${port}/metrics`,
    );
    const program =
      'const pages = process.argv.slice(1).map(async (url) => (await fetch(url)).text());' +
      'process.stdout.write(JSON.stringify(await Promise.all(pages)))';
    const command = ['node', '--input-type=module', '--eval', program, ...urls];
    return JSON.parse(await this.kubectl(['exec', clientPod, '--', ...command])) as string[];
  }

  /** Returns the identity of the operator that holds the Lease. */
  async activeOperator(): Promise<string> {
    return (await this.operatorLease()).holder;
  }

  /** Returns the Lease's holder and its acquisition time, in milliseconds since the Unix epoch. */
  async operatorLease(): Promise<{ holder: string; acquiredAt: number }> {
    const lease = await this.get<{ spec: { holderIdentity?: string; acquireTime?: string } }>(
      'lease',
      `${this.release}-operator`,
    );
    return { holder: lease.spec.holderIdentity ?? '', acquiredAt: Date.parse(lease.spec.acquireTime ?? '') };
  }

  /** Returns kubectl output for diagnosing a failure: pods, nodes, recent events and recent logs. */
  async view(): Promise<string[]> {
    const shown = async (commandArguments: string[], linesMax: number) => {
      const text = await this.kubectl([...commandArguments, '--request-timeout=5s']).catch(String);
      return text.trimEnd().split('\n').slice(-linesMax);
    };
    const state =
      'custom-columns=NAME:.metadata.name,NODE:.spec.nodeName,PHASE:.status.phase,DELETE:.metadata.deletionTimestamp,' +
      'FINALIZERS:.metadata.finalizers,OWNER:.metadata.ownerReferences[*].uid,STATE:.status.containerStatuses[*].state';
    return [
      ...(await shown(['get', 'pods', `--output=${state}`], 30)),
      ...(await shown(['get', 'nodes'], 10)),
      ...(await shown(['get', 'events', '--sort-by=.metadata.creationTimestamp'], 40)),
      ...(await shown(
        ['logs', `--selector=app.kubernetes.io/instance=${this.release}`, '--prefix', '--tail=40'],
        400,
      )),
    ];
  }

  async deletePod(name: string): Promise<void> {
    await this.kubectl(['delete', 'pod', name, '--grace-period=0', '--force', '--wait=false']);
  }

  /**
   * Returns whether the status reports full replication, with all workers ready, for the current generation.
   */
  async isFullyReplicated(): Promise<boolean> {
    const { metadata, spec, status } = await this.cluster();
    const condition = status?.conditions?.find(({ type }) => type === 'FullyReplicated');
    return (
      condition?.status === 'True' &&
      status?.observedGeneration === metadata.generation &&
      status.replicas === spec.workers &&
      status.readyWorkers === spec.workers
    );
  }

  async waitUntilReplicated(timeoutMs: number): Promise<void> {
    await waitFor('FullyReplicated with all workers', timeoutMs, async () => {
      if (await this.isFullyReplicated()) return true;
      const { status } = await this.cluster();
      throw new Error(`${status?.phase ?? 'no status'}: ${status?.message ?? ''}`);
    });
  }

  /**
   * Waits until all workers are ready and no data is being moved. The state must last for five seconds,
   * because the controller makes its plans one at a time.
   */
  async waitUntilSettled(timeoutMs: number): Promise<void> {
    const steadyMs = 5_000;
    let since = Infinity;
    await waitFor('a settled cluster', timeoutMs, async () => {
      const { status } = await this.cluster();
      const isSettled = (await this.isFullyReplicated()) && status?.phase === 'Running';
      if (!isSettled) since = Infinity;
      else since = Math.min(since, performance.now());
      if (performance.now() - since >= steadyMs) return true;
      throw new Error(`${status?.phase ?? 'no status'}: ${status?.message ?? ''}`);
    });
  }

  async nodeNames(): Promise<string[]> {
    const { items } =
      await this.get<List<{ metadata: { name: string }; spec: { taints?: unknown[] } }>>('nodes');
    return items.filter(({ spec }) => spec.taints === undefined).map(({ metadata }) => metadata.name);
  }

  /** Returns the nodes that run cluster DNS. Losing one would affect more than Kvorum. */
  async nodesOfNames(): Promise<string[]> {
    const { items } = await this.get<List<PodView>>(
      'pods',
      '--all-namespaces',
      '--selector=k8s-app=kube-dns',
    );
    return items.flatMap(({ spec }) => spec.nodeName ?? []);
  }
}
