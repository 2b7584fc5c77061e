/**
 * Stores the ring configuration (the assignment of partitions to workers) in a Kubernetes ConfigMap. Updates
 * use compare-and-swap on the ConfigMap's `resourceVersion`. Reads always go to the API server, never to a
 * cache.
 */
import type { RingMetadata } from '../../../core/ring/ring-metadata.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import type { RingLoadOutcome, RingRevision, RingStore, RingUpdateOutcome } from '../../ports.js';
import type { ConfigMap, OwnerReference } from '../api/api-objects.js';
import {
  describeApiFailure,
  isNotFound,
  isPermanentFailure,
  parseStatusDetails,
  type ApiResponse,
  type ApiTransport,
} from '../api/api-transport.js';
import { decodeRingConfigMapData, encodeRingConfigMapData, type DecodedRing } from './ring-encoding.js';
import { getObject, saveObject } from '../object-requests.js';

export interface ConfigMapRingStoreOptions {
  transport: ApiTransport;
  namespace: string;
  name: string;
  labels: Record<string, string>;
  /** Reference to the KvorumCluster that owns the ConfigMap. Kubernetes deletes the two together. */
  owner: OwnerReference;
  timeoutMs: number;
  /** Called after each write, with the reason if the API server rejected it and with '' otherwise. */
  written?: (problem: string) => void;
}

export class ConfigMapRingStore implements RingStore {
  /**
   * Cache of the last decoded ring configuration. Unchanged ConfigMap contents yield the same object, so
   * callers can skip processing it again.
   */
  private decoded: { contents: string; ring: DecodedRing } | null = null;

  constructor(private readonly options: ConfigMapRingStoreOptions) {}

  load(done: (result: RingLoadOutcome) => void): void {
    void this.read().then(done);
  }

  swap(
    expected: RingRevision | null,
    record: RingRecord,
    notes: RingMetadata,
    done: (result: RingUpdateOutcome) => void,
  ): void {
    void this.write(expected, { record, notes }).then((response) => {
      const { name, written } = this.options;
      const isRejected = isPermanentFailure(response) && !isNotFound(response, name);
      written?.(isRejected ? `ConfigMap ${name} cannot be written: ${describeApiFailure(response)}` : '');
      done(this.outcome(response));
    });
  }

  async read(): Promise<RingLoadOutcome> {
    const { timeoutMs, name } = this.options;
    const response = await getObject(this.options, 'configmaps', name, timeoutMs);
    if (isNotFound(response, name)) return { status: 'absent' };
    if (response.type !== 'done') return { status: 'failed', reason: describeApiFailure(response) };
    return this.parse(response.body as ConfigMap);
  }

  private async parse(object: ConfigMap): Promise<RingLoadOutcome> {
    const revision = object.metadata?.resourceVersion ?? '';
    if (revision === '') return { status: 'failed', reason: 'the response is not a ConfigMap' };
    let ring: DecodedRing;
    try {
      ring = this.decode(object);
    } catch (error) {
      const problem = error instanceof Error ? error.message : String(error);
      return { status: 'failed', reason: `ConfigMap ${this.options.name} cannot be read: ${problem}` };
    }
    const { uid } = this.options.owner;
    if (object.metadata?.ownerReferences?.some((owner) => owner.uid === uid) === true) {
      return { status: 'loaded', ...ring, revision };
    }
    return this.adopt(ring, revision);
  }

  /**
   * Decodes the ring configuration in a ConfigMap, using the cache if the contents are unchanged. Throws if
   * they are invalid.
   */
  private decode({ data, binaryData }: ConfigMap): DecodedRing {
    const contents = JSON.stringify({ data, binaryData });
    if (this.decoded?.contents !== contents) {
      this.decoded = { contents, ring: decodeRingConfigMapData({ data, binaryData }) };
    }
    return this.decoded.ring;
  }

  /**
   * Makes the current KvorumCluster the owner of a ring ConfigMap that a previous installation left behind.
   * Otherwise, Kubernetes would garbage-collect the ConfigMap together with the previous owner.
   */
  private async adopt(ring: DecodedRing, revision: RingRevision): Promise<RingLoadOutcome> {
    const response = await this.write(revision, ring);
    const outcome = this.outcome(response);
    if (outcome.status === 'swapped') return { status: 'loaded', ...ring, revision: outcome.revision };
    const reason = outcome.status === 'conflict' ? 'it was modified concurrently' : outcome.reason;
    return { status: 'failed', reason: `ConfigMap ${this.options.name} cannot be adopted: ${reason}` };
  }

  private write(expected: RingRevision | null, ring: DecodedRing): Promise<ApiResponse> {
    const { namespace, name, labels, owner, timeoutMs } = this.options;
    const resourceVersion = expected ?? undefined;
    const metadata = { name, namespace, labels, ownerReferences: [owner], resourceVersion };
    const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata, ...encodeRingConfigMapData(ring) };
    return saveObject(this.options, 'configmaps', body, timeoutMs);
  }

  private outcome(response: ApiResponse): RingUpdateOutcome {
    if (response.type === 'done') {
      const revision = (response.body as ConfigMap).metadata?.resourceVersion ?? '';
      return revision === ''
        ? { status: 'unknown', reason: 'the response has no resourceVersion' }
        : { status: 'swapped', revision };
    }
    if (response.type === 'refused' && response.status === 409) {
      const { reason } = parseStatusDetails(response.body);
      if (reason === 'Conflict' || reason === 'AlreadyExists') return { status: 'conflict' };
    }
    // A missing ConfigMap is not at the expected revision either.
    if (isNotFound(response, this.options.name)) return { status: 'conflict' };
    return { status: 'unknown', reason: describeApiFailure(response) };
  }
}
