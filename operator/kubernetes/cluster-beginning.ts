/**
 * Whether a cluster began closed: then clients need a token and TLS where its KvorumCluster says nothing of
 * it. Clusters from before that are open, and stay so until a person decides: their clients would be locked
 * out.
 *
 * It is decided once, before there is anything of the cluster, and written down where its ring is and on its
 * workers' pods: whichever of them is lost, the other still says it. Defaults in the definition would not do,
 * since the API server fills them into objects that are there already.
 */
import { isTerminating, nameOf } from './api/api-objects.js';
import type { ApiObject, Pod, StatefulSet } from './api/api-objects.js';
import { isNotFound } from './api/api-transport.js';
import type { ApiTransport } from './api/api-transport.js';
import { objectPath } from './api/resource-paths.js';
import { closedAnnotation, namesOf, ordinalOf } from './objects/object-names.js';

export class ClusterBeginning {
  private known: { uid: string; isClosed: boolean } | null = null;

  constructor(
    private readonly transport: ApiTransport,
    private readonly namespace: string,
    private readonly cluster: string,
  ) {}

  /** As it was told last; null if that has not been asked. */
  wasKnownClosed(uid: string): boolean | null {
    return this.known?.uid === uid ? this.known.isClosed : null;
  }

  /** Null while it cannot be told. */
  async wasClosed(
    uid: string,
    statefulSet: StatefulSet | null,
    pods: readonly Pod[],
  ): Promise<boolean | null> {
    if (this.known?.uid === uid) return this.known.isClosed;
    const names = namesOf(this.cluster);
    const { ring } = names;
    const path = objectPath('configmaps', this.namespace, ring);
    const reply = await this.transport.request({ method: 'GET', path });
    if (reply.type !== 'done' && !isNotFound(reply, ring)) return null;
    const found = reply.type === 'done' ? [reply.body as ApiObject] : [];
    // Neither an unrelated object nor one of an uninstalled release may make a new cluster unauthenticated.
    const hasRing = found.some(({ metadata }) =>
      metadata?.ownerReferences?.some((owner) => owner.uid === uid),
    );
    const hasWorkers = pods.some((pod) => !isTerminating(pod) && ordinalOf(names, nameOf(pod)) !== null);
    const isNew = !hasRing && statefulSet === null && !hasWorkers;
    const isClosed = isNew || [...found, statefulSet?.spec?.template, ...pods].some(saysClosed);
    this.known = { uid, isClosed };
    return isClosed;
  }
}

function saysClosed(object: Pick<ApiObject, 'metadata'> | undefined): boolean {
  return object?.metadata?.annotations?.[closedAnnotation] === 'true';
}
