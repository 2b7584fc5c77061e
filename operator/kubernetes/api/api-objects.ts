/** Types for the JSON form of Kubernetes objects, derived from the client library's types, and accessors. */
import type {
  KubernetesObject,
  V1Condition,
  V1ConfigMap,
  V1ContainerStatus,
  V1Lease,
  V1NodeSelectorTerm,
  V1ObjectMeta,
  V1OwnerReference,
  V1PersistentVolume,
  V1PersistentVolumeClaim,
  V1Pod,
  V1PodSpec,
  V1Secret,
  V1StatefulSet,
} from '@kubernetes/client-node';

/** The JSON form of `T`: dates are strings, and every field is optional so that callers must check for it. */
export type Json<T> = T extends Date
  ? string
  : T extends (infer Item)[]
    ? Json<Item>[]
    : T extends object
      ? { [Field in keyof T]?: Json<T[Field]> }
      : T;

export type Metadata = Json<V1ObjectMeta>;
export type ApiObject = Json<KubernetesObject>;
export type Condition = Json<V1Condition>;
export type ConfigMap = Json<V1ConfigMap>;
export type ContainerStatus = Json<V1ContainerStatus>;
export type Lease = Json<V1Lease>;
export type NodeSelectorTerm = Json<V1NodeSelectorTerm>;
export type OwnerReference = Pick<V1OwnerReference, 'apiVersion' | 'kind' | 'name' | 'uid' | 'controller'>;
export type Pod = Json<V1Pod>;
export type PodSpec = Json<V1PodSpec>;
export type Secret = Json<V1Secret>;
export type StatefulSet = Json<V1StatefulSet>;
export type Volume = Json<V1PersistentVolume>;
export type VolumeClaim = Json<V1PersistentVolumeClaim>;

export interface ApiList {
  metadata?: { resourceVersion?: string };
  /** The listed objects. The API server returns null for an empty metadata-only list. */
  items?: ApiObject[] | null;
}

export function itemsOf({ items }: ApiList): ApiObject[] {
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

/** Returns the pod's `Ready` condition, if it has one. */
export function readyCondition(pod: Pod): Condition | undefined {
  return pod.status?.conditions?.find(({ type }) => type === 'Ready');
}

export function isPodReady(pod: Pod): boolean {
  return readyCondition(pod)?.status === 'True';
}
