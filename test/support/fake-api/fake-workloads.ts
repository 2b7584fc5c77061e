/**
 * Simulates how Kubernetes runs a StatefulSet: the controller creates pods and volumes, and a kubelet on each
 * node starts, probes and stops the pods. A dead node does nothing, so its deleted pods remain in
 * Terminating.
 */
import type { Node, Pod, StatefulSet, VolumeClaim } from '../../../operator/kubernetes/api/api-objects.js';
import { canonical, type StoredObject } from './fake-objects.js';
import type { Change, FakeApiServer } from './fake-api-server.js';
import type { VirtualTime } from './memory-transport.js';

export interface ContainerHooks {
  /** Called when the pod's container starts. `volume` is the UID of its PVC. */
  started(pod: string, volume: string): void;
  /** Called when the container is asked to stop. Call `done` once it has exited. */
  stopping(pod: string, done: () => void): void;
  /** Called when the container is killed without a grace period. */
  killed(pod: string): void;
  isReady(pod: string): boolean;
}

const reactMs = 20;
const startMs = 150;
const probeMs = 250;
const nodeGraceMs = 20_000;
const orphanMs = 40_000;
/** The StorageClass that does not exist. PVCs that use it stay pending. */
const missingClass = 'missing';
const nodeAnnotation = 'volume.kubernetes.io/selected-node';

interface RunningPod {
  uid: string;
  node: string;
}

export class FakeWorkloads {
  readonly deadNodes = new Set<string>();
  /** Whether volumes are local to a node, which pins a pod to the node of its volume. */
  localVolumes = false;
  /** Whether all nodes are full, so that no new pod can be scheduled. */
  full = false;
  /** Pods that the operator deleted, in order. */
  readonly deletions: string[] = [];
  private readonly running = new Map<string, RunningPod>();
  private reacting = false;
  private addresses = 0;

  constructor(
    private readonly server: FakeApiServer,
    private readonly time: VirtualTime,
    private readonly hooks: ContainerHooks,
    nodes: readonly string[] = ['node-1', 'node-2', 'node-3', 'node-4', 'node-5', 'node-6'],
  ) {
    for (const name of nodes) this.addNode(name);
    server.listen((change) => this.changed(change));
    this.probe();
  }

  addNode(name: string): void {
    const labels = { 'kubernetes.io/hostname': name, 'storage.example/region': 'here' };
    const body = { apiVersion: 'v1', kind: 'Node', metadata: { name, labels } };
    this.server.handle({ method: 'POST', path: '/api/v1/nodes', query: {}, body });
  }

  /**
   * Kills a node's containers immediately. Its pods are marked not ready only after the node grace period.
   */
  killNode(node: string): void {
    this.deadNodes.add(node);
    for (const [name, pod] of this.running) if (pod.node === node) this.hooks.killed(name);
    this.time.after(nodeGraceMs, () => {
      if (!this.deadNodes.has(node)) return;
      for (const pod of this.podsOn(node)) this.setReady(pod, false);
    });
  }

  /** Kills a node and deletes its Node object. Its pods are garbage-collected after a delay. */
  deleteNode(node: string): void {
    this.killNode(node);
    const object = this.server.find('api/v1/nodes', node);
    if (object !== undefined) this.server.erase(object);
    this.time.after(orphanMs, () => {
      for (const pod of this.podsOn(node)) this.server.erase(pod);
    });
  }

  startNode(node: string): void {
    this.deadNodes.delete(node);
    for (const pod of this.podsOn(node)) {
      this.running.delete(pod.metadata.name);
      if (pod.metadata.deletionTimestamp === undefined) this.run(pod, node);
      else this.server.erase(pod);
    }
  }

  /** Kills the pod's process. The kubelet restarts it. */
  killContainer(name: string): void {
    const pod = this.server.find('api/v1/pods', name);
    const running = this.running.get(name);
    if (pod === undefined || running === undefined) return;
    this.hooks.killed(name);
    this.running.delete(name);
    this.time.after(startMs, () => this.run(pod, running.node));
  }

  private podsOn(node: string): StoredObject[] {
    return this.server.all('api/v1/pods').filter((pod) => (pod as Pod).spec?.nodeName === node);
  }

  private changed({ collection, type, object }: Change): void {
    if (collection === 'api/v1/pods') {
      const { name } = object.metadata;
      if (type === 'MODIFIED' && object.metadata.deletionTimestamp !== undefined) this.terminating(object);
      if (type === 'DELETED' && this.running.get(name)?.uid === object.metadata.uid) {
        this.running.delete(name);
        this.hooks.killed(name);
      }
    }
    if (collection !== 'api/v1/pods' && collection !== 'apis/apps/v1/statefulsets') return;
    if (this.reacting) return;
    this.reacting = true;
    this.time.after(reactMs, () => {
      this.reacting = false;
      for (const set of this.server.all('apis/apps/v1/statefulsets')) this.reconcile(set);
    });
  }

  private reconcile(set: StoredObject): void {
    const { spec = {}, metadata } = set as StatefulSet;
    const { template } = spec as {
      template?: { metadata?: { labels?: Record<string, string> }; spec?: object };
    };
    const revision = `${set.metadata.name}-${hashOf(canonical(template))}`;
    const replicas = spec.replicas ?? 0;
    for (const pod of this.server.all('api/v1/pods')) {
      const { name, ownerReferences, labels } = pod.metadata;
      const isOrphan = ownerReferences === undefined && labels?.['controller-revision-hash'] !== undefined;
      if (isOrphan && name.startsWith(`${set.metadata.name}-`))
        this.server.update(pod, (copy) => (copy.metadata.ownerReferences = [referenceTo(set)]));
    }
    const own = this.server
      .all('api/v1/pods')
      .filter((pod) => pod.metadata.ownerReferences?.some(({ uid }) => uid === set.metadata.uid));
    const names = new Set(own.map((pod) => pod.metadata.name));
    for (let ordinal = 0; ordinal < replicas; ordinal += 1) {
      const name = `${set.metadata.name}-${ordinal}`;
      if (!names.has(name)) this.createPod(set, name, revision, template ?? {});
    }
    for (const pod of own) {
      const ordinal = Number(pod.metadata.name.slice(set.metadata.name.length + 1));
      if (ordinal >= replicas) this.server.terminate(pod, null);
      else if ((pod as Pod).spec?.nodeName === undefined) this.recreateMissingClaim(set, pod);
    }
    const ready = own.filter((pod) => isReady(pod)).length;
    this.server.update(set, (copy) => {
      copy.status = {
        ...(copy.status as object | undefined),
        observedGeneration: metadata?.generation,
        replicas: own.length,
        readyReplicas: ready,
        updateRevision: revision,
      };
    });
  }

  private createPod(
    set: StoredObject,
    name: string,
    revision: string,
    template: Pick<Pod, 'metadata' | 'spec'>,
  ): void {
    const { namespace = '' } = set.metadata;
    const claim = this.claimOf(set, name);
    if (claim === 'rejected') return;
    const claimed = claim
      ? [{ name: 'data', persistentVolumeClaim: { claimName: claim.metadata.name } }]
      : [];
    const { status, body } = this.server.handle({
      method: 'POST',
      path: `/api/v1/namespaces/${namespace}/pods`,
      query: {},
      body: {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: {
          name,
          labels: { ...template.metadata?.labels, 'controller-revision-hash': revision },
          ownerReferences: [referenceTo(set)],
        },
        spec: structuredClone({ ...template.spec, volumes: [...(template.spec?.volumes ?? []), ...claimed] }),
        status: { phase: 'Pending', conditions: [] },
        volume: claim?.metadata.uid,
      },
    });
    if (status !== 201) return;
    this.time.after(startMs, () => this.schedule(body as StoredObject));
  }

  /** Recreates the PVC of a pending pod if it was deleted, as the StatefulSet controller does. */
  private recreateMissingClaim(set: StoredObject, pod: StoredObject): void {
    const claim = this.claimOf(set, pod.metadata.name);
    if (claim === null || claim === 'rejected' || claim.metadata.uid === pod.volume) return;
    this.server.update(pod, (copy) => (copy.volume = claim.metadata.uid));
  }

  private claimOf(set: StoredObject, pod: string): StoredObject | 'rejected' | null {
    const template = (set as StatefulSet).spec?.volumeClaimTemplates?.[0];
    if (template === undefined) return null;
    const name = `${template.metadata?.name ?? 'data'}-${pod}`;
    const existing = this.server.find('api/v1/persistentvolumeclaims', name);
    if (existing !== undefined) return existing;
    const { namespace = '' } = set.metadata;
    const { selector } = (set.spec ?? {}) as { selector?: { matchLabels?: Record<string, string> } };
    const spec = { storageClassName: 'standard', ...template.spec };
    const bound = { phase: 'Bound', capacity: { ...spec.resources?.requests } };
    const { status, body } = this.server.handle({
      method: 'POST',
      path: `/api/v1/namespaces/${namespace}/persistentvolumeclaims`,
      query: {},
      body: {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: {
          name,
          labels: { ...selector?.matchLabels },
          annotations: { ...template.metadata?.annotations },
        },
        spec: structuredClone(spec),
        status: spec.storageClassName === missingClass ? { phase: 'Pending' } : bound,
      },
    });
    return status === 201 ? (body as StoredObject) : 'rejected';
  }

  private schedule(created: StoredObject): void {
    const pod = this.current(created);
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return;
    const message = this.volumeObstacle(pod);
    if (message !== '') {
      const conditions = [{ type: 'PodScheduled', status: 'False', message }];
      this.server.update(pod, (copy) => (copy.status = { phase: 'Pending', conditions }));
      return this.time.after(1_000, () => this.schedule(created));
    }
    const claim = this.claimNamed(pod);
    const bound = claim?.metadata.annotations?.[nodeAnnotation];
    const isFit = (name: string) => !this.localVolumes || bound === undefined || bound === name;
    const nodes = this.server
      .all('api/v1/nodes')
      .flatMap((one) => ((one as Node).spec?.unschedulable === true ? [] : [one.metadata.name]));
    const load = (name: string) =>
      this.podsOn(name).filter(({ metadata }) => metadata.labels?.['kvorum.dev/leaving'] === undefined)
        .length;
    const alive = this.full ? [] : nodes.filter((name) => !this.deadNodes.has(name) && isFit(name));
    const [node] = alive.sort((a, b) => load(a) - load(b) || (a < b ? -1 : 1));
    if (node === undefined) return this.time.after(1_000, () => this.schedule(created));
    if (claim !== undefined && bound === undefined) this.makeVolume(claim, node);
    this.server.update(pod, (copy) => {
      copy.spec = { ...(copy.spec as object), nodeName: node };
    });
    this.run(pod, node);
  }

  /** Returns the scheduler's message if one of the pod's PVCs is missing or unbound, and otherwise ''. */
  private volumeObstacle(pod: Pod): string {
    for (const { persistentVolumeClaim: { claimName } = {} } of pod.spec?.volumes ?? []) {
      if (claimName === undefined) continue;
      const claim: VolumeClaim | undefined = this.server.find('api/v1/persistentvolumeclaims', claimName);
      if (claim === undefined) return `persistentvolumeclaim "${claimName}" not found`;
      if (claim.status?.phase === 'Pending') return 'pod has unbound immediate PersistentVolumeClaims';
    }
    return '';
  }

  private makeVolume(claim: StoredObject, node: string): void {
    const volumeName = `pvc-${claim.metadata.uid}`;
    const [key, value] = this.localVolumes
      ? ['kubernetes.io/hostname', node]
      : ['storage.example/region', 'here'];
    const term = { matchExpressions: [{ key, operator: 'In', values: [value] }] };
    this.server.handle({
      method: 'POST',
      path: '/api/v1/persistentvolumes',
      query: {},
      body: {
        apiVersion: 'v1',
        kind: 'PersistentVolume',
        metadata: { name: volumeName },
        spec: { nodeAffinity: { required: { nodeSelectorTerms: [term] } } },
      },
    });
    this.server.update(claim, (copy) => {
      copy.metadata.annotations = { ...copy.metadata.annotations, [nodeAnnotation]: node };
      copy.spec = { ...(copy.spec as object), volumeName };
    });
  }

  private claimNamed(pod: StoredObject): StoredObject | undefined {
    const all = this.server.all('api/v1/persistentvolumeclaims');
    return all.find((claim) => claim.metadata.uid === pod.volume);
  }

  private run(created: StoredObject, node: string): void {
    const pod = this.current(created);
    if (pod === undefined || this.deadNodes.has(node)) return;
    const { name, uid } = pod.metadata;
    const image = (pod as Pod).spec?.containers?.[0]?.image ?? '';
    if (image.includes('broken')) {
      const waiting = { reason: 'ImagePullBackOff', message: `Back-off pulling image "${image}"` };
      return this.server.update(pod, (copy) => {
        copy.status = {
          phase: 'Pending',
          conditions: [],
          containerStatuses: [{ name: 'worker', state: { waiting } }],
        };
      });
    }
    this.running.set(name, { uid, node });
    this.addresses += 1;
    const podIP = `10.0.0.${this.addresses}`;
    this.server.update(pod, (copy) => {
      copy.status = { phase: 'Running', podIP, conditions: [{ type: 'Ready', status: 'False' }] };
    });
    this.hooks.started(name, String(pod.volume));
  }

  private terminating(pod: StoredObject): void {
    const { name, uid } = pod.metadata;
    const running = this.running.get(name);
    if (running?.uid !== uid) {
      const node = (pod as Pod).spec?.nodeName ?? '';
      if (!this.deadNodes.has(node)) this.time.after(reactMs, () => this.server.erase(pod));
      return;
    }
    if (this.deadNodes.has(running.node)) return;
    this.setReady(pod, false);
    this.hooks.stopping(name, () => {
      if (this.running.get(name)?.uid === uid) this.running.delete(name);
      this.time.after(reactMs, () => this.server.erase(pod));
    });
  }

  private probe(): void {
    this.time.after(probeMs, () => {
      for (const [name, { uid, node }] of this.running) {
        const pod = this.server.find('api/v1/pods', name);
        if (
          pod?.metadata.uid !== uid ||
          this.deadNodes.has(node) ||
          pod.metadata.deletionTimestamp !== undefined
        )
          continue;
        this.setReady(pod, this.hooks.isReady(name));
      }
      this.probe();
    });
  }

  setReady(pod: StoredObject, ready: boolean): void {
    if (isReady(this.current(pod) ?? pod) === ready) return;
    const lastTransitionTime = new Date(this.server.wall()).toISOString();
    this.server.update(pod, (copy) => {
      copy.status = {
        ...(copy.status as object | undefined),
        conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime }],
      };
    });
  }

  private current(pod: StoredObject): StoredObject | undefined {
    const now = this.server.find('api/v1/pods', pod.metadata.name);
    return now?.metadata.uid === pod.metadata.uid ? now : undefined;
  }
}

function referenceTo({ metadata: { name, uid } }: StoredObject) {
  return { apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid, controller: true };
}

function isReady(pod: StoredObject): boolean {
  return (pod as Pod).status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
}

function hashOf(text: string): string {
  let hash = 0;
  for (const byte of Buffer.from(text)) hash = (Math.imul(hash, 31) + byte) >>> 0;
  return hash.toString(16);
}
