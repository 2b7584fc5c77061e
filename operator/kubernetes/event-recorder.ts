/**
 * Records Kubernetes Events for the KvorumCluster, as shown by `kubectl describe` and `kubectl get events`.
 * Delivery is best effort, without retries. An operator that takes over displays its predecessors' events on
 * the status page; nothing else depends on them.
 */
import type { EventsV1Event } from '@kubernetes/client-node';
import type { EventType, ClusterEventSink } from '../events/event-batcher.js';
import type { StoredEvent } from '../events/event-log.js';
import type { Json } from './api/api-objects.js';
import type { KvorumCluster } from './objects/cluster-spec.js';
import { commonLabels, formatLabelSelector } from './objects/object-names.js';
import { kvorumGroup, kvorumApiVersion } from './api/resource-paths.js';
import type { ClusterContext } from './api/api-transport.js';
import { listObjects, saveObject } from './object-requests.js';
import { formatMicroTime } from '../timestamps.js';

export interface EventRecorderOptions extends ClusterContext {
  identity: string;
  onEvent: ClusterEventSink;
}

const maxQueued = 64;
/**
 * Length at which the message of a Kubernetes Event is truncated, in characters. It leaves a margin below the
 * API's limit of 1,024 bytes.
 */
const maxNoteLength = 900;
const maxInstanceLength = 128;
const maxListed = 500;

export class EventRecorder {
  private cluster: KvorumCluster | null = null;
  private readonly queue: Json<EventsV1Event>[] = [];
  private sending = false;
  private count = 0;

  constructor(private readonly options: EventRecorderOptions) {}

  setCluster(cluster: KvorumCluster): void {
    this.cluster = cluster;
  }

  emit(type: EventType, reason: string, note: string): void {
    this.options.onEvent(type, reason, note);
    const { cluster } = this;
    if (cluster === null || this.queue.length >= maxQueued) return;
    const { timers, identity } = this.options;
    this.count += 1;
    const { name, namespace, uid } = cluster;
    const eventName = `${name}.${timers.wall().toString(16)}${this.count.toString(16)}`;
    this.queue.push({
      apiVersion: 'events.k8s.io/v1',
      kind: 'Event',
      metadata: { name: eventName, namespace, labels: commonLabels(name, 'operator') },
      eventTime: formatMicroTime(timers.wall()),
      type,
      reason,
      note: note.slice(0, maxNoteLength),
      action: reason,
      reportingController: `${kvorumGroup}/operator`,
      reportingInstance: identity.slice(0, maxInstanceLength),
      regarding: { apiVersion: kvorumApiVersion, kind: 'KvorumCluster', name, namespace, uid },
    });
    void this.send();
  }

  /**
   * Returns the events recorded by other operators of this cluster, which Kubernetes retains for an hour by
   * default. Returns an empty list if they cannot be read.
   */
  async listPreviousEvents(): Promise<StoredEvent[]> {
    const { cluster, identity } = this.options;
    const labelSelector = formatLabelSelector(commonLabels(cluster, 'operator'));
    const query = { labelSelector, limit: String(maxListed) };
    const events: Json<EventsV1Event>[] = (await listObjects(this.options, 'events', query)) ?? [];
    return events.flatMap(({ eventTime, type, reason, note, reportingInstance }): StoredEvent[] => {
      const at = Date.parse(eventTime ?? '');
      if (Number.isNaN(at) || reportingInstance === identity.slice(0, maxInstanceLength)) return [];
      const severity = type === 'Warning' ? 'warning' : 'info';
      return [{ at, severity, reason: reason ?? '', text: note ?? '' }];
    });
  }

  private async send(): Promise<void> {
    if (this.sending) return;
    this.sending = true;
    try {
      for (let body = this.queue.shift(); body !== undefined; body = this.queue.shift())
        await saveObject(this.options, 'events', body);
    } finally {
      this.sending = false;
    }
  }
}
