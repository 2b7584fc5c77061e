/**
 * Finds out why pods are missing or pending, and makes the StatefulSet controller retry once the obstacle is
 * gone. It runs in the background, so that a slow admission webhook cannot delay a failover.
 */
import { nameOf, type Pod, type VolumeClaim } from './api/api-objects.js';
import { mergePatchRequest, type ClusterContext } from './api/api-transport.js';
import { objectPath } from './api/resource-paths.js';
import type { Findings } from './objects/pod-failure-reason.js';
import type { Inspection } from './plans/plan-inspections.js';
import { explainPendingPod, explainRejection, isSecretMissing, podFromTemplate } from './pod-diagnosis.js';
import { reconcileErrorFields } from './reconcile-loop.js';
import { formatTime } from '../timestamps.js';

/** Delay before an object is first examined, and between examinations, in milliseconds. */
const intervalMs = 4_000;
/** StatefulSet annotation whose change ends the back-off of the StatefulSet controller. */
const retryAnnotation = 'kvorum.dev/retried-at';

interface Entry {
  dueAt: number;
  /** The result of the last examination; null before the first. */
  finding: string | null;
}

export class WorkloadInspector {
  private entries = new Map<string, Entry>();
  private isRunning = false;

  constructor(private readonly options: ClusterContext) {}

  get findings(): Findings {
    return new Map([...this.entries].map(([key, { finding }]) => [key, finding ?? '']));
  }

  /** Starts the inspections that are due, and discards the findings of those that are no longer planned. */
  update(inspections: readonly Inspection[]): void {
    const now = this.options.timers.now();
    this.entries = new Map(
      inspections.map(({ key }) => [
        key,
        this.entries.get(key) ?? { dueAt: now + intervalMs, finding: null },
      ]),
    );
    if (this.isRunning) return;
    this.isRunning = true;
    void this.run(inspections)
      .catch((error: unknown) => this.options.warn('inspection failed', reconcileErrorFields('pods', error)))
      .finally(() => (this.isRunning = false));
  }

  private async run(inspections: readonly Inspection[]): Promise<void> {
    const { timers } = this.options;
    for (const inspection of inspections) {
      const entry = this.entries.get(inspection.key);
      if (entry === undefined || timers.now() < entry.dueAt) continue;
      if (inspection.type === 'secret' && entry.finding === '' && !inspection.isSuspect) continue;
      entry.dueAt = timers.now() + intervalMs;
      entry.finding = await this.inspect(inspection);
    }
  }

  private async inspect(inspection: Inspection): Promise<string> {
    if (inspection.type === 'pendingPod') return explainPendingPod(this.options, inspection.pod);
    if (inspection.type === 'creation') return this.inspectCreation(inspection);
    const { name } = inspection;
    return (await isSecretMissing(this.options, name)) ? `Secret ${name} does not exist` : '';
  }

  private async inspectCreation(inspection: Extract<Inspection, { type: 'creation' }>): Promise<string> {
    const { options } = this;
    const { pod, claim } = objectsToCreate(inspection);
    let cause = '';
    if (inspection.needsClaim && claim !== null)
      cause = await explainRejection(options, 'persistentvolumeclaims', claim);
    if (cause === '' && inspection.needsPod) cause = await explainRejection(options, 'pods', pod);
    if (cause !== '') return cause;
    const path = objectPath('statefulsets', options.namespace, nameOf(inspection.set));
    const annotations = { [retryAnnotation]: formatTime(options.timers.wall()) };
    await options.transport.request(mergePatchRequest(path, { metadata: { annotations } }));
    return '';
  }
}

/** Returns the pod and the PVC as the StatefulSet controller would create them. */
function objectsToCreate({ set, name }: Extract<Inspection, { type: 'creation' }>): {
  pod: Pod;
  claim: VolumeClaim | null;
} {
  const pod = podFromTemplate(
    { ...set, apiVersion: 'apps/v1', kind: 'StatefulSet' },
    set.spec?.template,
    name,
  );
  const { metadata, spec } = set.spec?.volumeClaimTemplates?.[0] ?? {};
  if (metadata === undefined) return { pod, claim: null };
  const claimName = `${metadata.name ?? ''}-${name}`;
  const volumes = [
    ...(pod.spec?.volumes ?? []),
    { name: metadata.name, persistentVolumeClaim: { claimName } },
  ];
  return {
    pod: { ...pod, spec: { ...pod.spec, volumes } },
    claim: {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { ...metadata, name: claimName },
      spec,
    },
  };
}
