/**
 * Records Kubernetes Events for the KvorumCluster, as shown by `kubectl describe` and `kubectl get events`.
 * Delivery is best effort, without retries. An operator that takes over displays its predecessors' events on
 * the status page; nothing else depends on them.
 */
import type { EventsV1Event } from '@kubernetes/client-node';
import type { EventType, ClusterEventSink } from '../events/event-batcher.js';
import type { StoredEvent } from '../events/event-log.js';
import type { Timers } from '../ports.js';
import { itemsOf, type ApiList, type Json } from './api/api-objects.js';
import type { ApiTransport } from './api/api-transport.js';
import type { KvorumCluster } from './objects/cluster-spec.js';
import { fieldManager } from './field-manager.js';
import { commonLabels, formatLabelSelector } from './objects/object-names.js';
import { collectionPath, kvorumGroup, kvorumVersion } from './api/resource-paths.js';

export interface EventRecorderOptions {
  transport: ApiTransport;
  timers: Timers;
  identity: string;
  alsoTell: ClusterEventSink;
}

const waitingMax = 64;
/** The Events API limits a note to 1,024 bytes. */
const noteLengthMax = 900;
const instanceLengthMax = 128;
const listedMax = 500;

export class EventRecorder {
  private about: KvorumCluster | null = null;
  private readonly waiting: object[] = [];
  private sending = false;
  private count = 0;

  constructor(private readonly options: EventRecorderOptions) {}

  regard(cluster: KvorumCluster): void {
    this.about = cluster;
  }

  tell(type: EventType, reason: string, note: string): void {
    this.options.alsoTell(type, reason, note);
    const { about } = this;
    if (about === null || this.waiting.length >= waitingMax) return;
    const { timers, identity } = this.options;
    this.count += 1;
    const { name, namespace, uid } = about;
    this.waiting.push({
      apiVersion: 'events.k8s.io/v1',
      kind: 'Event',
      metadata: {
        name: `${name}.${timers.wall().toString(16)}${this.count.toString(16)}`,
        namespace,
        labels: commonLabels(name, 'operator'),
      },
      eventTime: new Date(timers.wall()).toISOString().replace('Z', '000Z'),
      type,
      reason,
      note: note.slice(0, noteLengthMax),
      action: reason,
      reportingController: `${kvorumGroup}/operator`,
      reportingInstance: identity.slice(0, instanceLengthMax),
      regarding: {
        apiVersion: `${kvorumGroup}/${kvorumVersion}`,
        kind: 'KvorumCluster',
        name,
        namespace,
        uid,
      },
    });
    void this.send();
  }

  /**
   * Returns the events recorded by other operators of this cluster, which Kubernetes retains for an hour by
   * default. Returns an empty list if they cannot be read.
   */
  async ofOthers(namespace: string, cluster: string): Promise<StoredEvent[]> {
    const { transport, identity } = this.options;
    const path = collectionPath('events', namespace);
    const query = {
      labelSelector: formatLabelSelector(commonLabels(cluster, 'operator')),
      limit: String(listedMax),
    };
    const reply = await transport.request({ method: 'GET', path, query });
    if (reply.type !== 'done') return [];
    const events = itemsOf(reply.body as ApiList) as Json<EventsV1Event>[];
    return events.flatMap(({ eventTime, type, reason, note, reportingInstance }): StoredEvent[] => {
      const at = Date.parse(eventTime ?? '');
      if (Number.isNaN(at) || reportingInstance === identity.slice(0, instanceLengthMax)) return [];
      const severity = type === 'Warning' ? 'warning' : 'info';
      return [{ at, severity, reason: reason ?? '', text: note ?? '' }];
    });
  }

  private async send(): Promise<void> {
    if (this.sending) return;
    this.sending = true;
    try {
      for (let body = this.waiting.shift(); body !== undefined; body = this.waiting.shift()) {
        const namespace = this.about?.namespace ?? '';
        const path = collectionPath('events', namespace);
        await this.options.transport.request({ method: 'POST', path, query: { fieldManager }, body });
      }
    } finally {
      this.sending = false;
    }
  }
}
