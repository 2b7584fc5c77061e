/** Types for the JSON form of Kubernetes objects, derived from the client library's types, and accessors. */
import type * as k8s from '@kubernetes/client-node';
import { formatTime, parseTime } from '../../timestamps.js';

/** The JSON form of `T`: dates are strings, and every field is optional so that callers must check for it. */
export type Json<T> = T extends Date
  ? string
  : T extends (infer Item)[]
    ? Json<Item>[]
    : T extends object
      ? { [Field in keyof T]?: Json<T[Field]> }
      : T;

export type Metadata = Json<k8s.V1ObjectMeta>;
export type ApiObject = Json<k8s.KubernetesObject>;
export type Condition = Json<k8s.V1Condition>;
export type ConfigMap = Json<k8s.V1ConfigMap>;
export type ContainerStatus = Json<k8s.V1ContainerStatus>;
export type DisruptionBudget = Json<k8s.V1PodDisruptionBudget>;
export type Lease = Json<k8s.V1Lease>;
export type Node = Json<k8s.V1Node>;
export type NodeSelectorTerm = Json<k8s.V1NodeSelectorTerm>;
export type OwnerReference = Pick<
  k8s.V1OwnerReference,
  'apiVersion' | 'kind' | 'name' | 'uid' | 'controller'
>;
export type Pod = Json<k8s.V1Pod>;
export type PodSpec = Json<k8s.V1PodSpec>;
export type Secret = Json<k8s.V1Secret>;
export type StatefulSet = Json<k8s.V1StatefulSet>;
export type Volume = Json<k8s.V1PersistentVolume>;
export type VolumeClaim = Json<k8s.V1PersistentVolumeClaim>;

export interface ApiList {
  metadata?: { resourceVersion?: string };
  /** The listed objects. The API server returns null for an empty metadata-only list. */
  items?: ApiObject[] | null;
}

export function apiListItems({ items }: ApiList): ApiObject[] {
  return items ?? [];
}

export function nameOf(object: ApiObject): string {
  return object.metadata?.name ?? '';
}

export function uidOf(object: ApiObject): string {
  return object.metadata?.uid ?? '';
}

export function isTerminating(object: ApiObject): boolean {
  return object.metadata?.deletionTimestamp !== undefined;
}

export function findPodCondition(
  pod: Pod,
  type: 'Ready' | 'ContainersReady' | 'PodScheduled',
): Condition | undefined {
  return pod.status?.conditions?.find((condition) => condition.type === type);
}

export function isPodReady(pod: Pod): boolean {
  return findPodCondition(pod, 'Ready')?.status === 'True';
}

/**
 * Completes a status condition with its `lastTransitionTime`. The time is copied from the `previous`
 * condition of the same type if the status is unchanged, and is `wallMs` otherwise.
 */
export function buildCondition(
  condition: Omit<Required<Condition>, 'lastTransitionTime'>,
  previous: readonly Condition[] | undefined,
  wallMs: number,
): Required<Condition> {
  const known = previous?.find(({ type }) => type === condition.type);
  const since = known?.status === condition.status ? known.lastTransitionTime : undefined;
  return { ...condition, lastTransitionTime: since ?? formatTime(wallMs) };
}

/** The fields that KvorumBackup, KvorumBackupSchedule and KvorumRestore objects have in common. */
export interface RequestMetadata {
  name: string;
  uid: string;
  /** Name of the KvorumCluster that the object applies to. */
  cluster: string;
  createdAtMs: number;
}

export function readRequestMetadata(object: ApiObject, cluster = ''): RequestMetadata {
  const createdAtMs = parseTime(object.metadata?.creationTimestamp);
  return { name: nameOf(object), uid: uidOf(object), cluster, createdAtMs };
}

/** Comparator that orders objects by creation time, and then by name. */
export function compareByCreationTime(a: RequestMetadata, b: RequestMetadata): number {
  return a.createdAtMs - b.createdAtMs || (a.name < b.name ? -1 : 1);
}
