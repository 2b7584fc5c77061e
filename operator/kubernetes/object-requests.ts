/** Requests that read or write one Kubernetes object in the operator's namespace. */
import { fieldManager, mergePatchRequest, type ApiContext, type ApiResponse } from './api/api-transport.js';
import type { Metadata } from './api/api-objects.js';
import { collectionPath, objectPath, type Resource } from './api/resource-paths.js';

type NamespaceAccess = Pick<ApiContext, 'transport' | 'namespace'>;

/** Reads an object from the API server, bypassing the watch cache. */
export function getObject(
  { transport, namespace }: NamespaceAccess,
  resource: Resource,
  name: string,
  timeoutMs?: number,
): Promise<ApiResponse> {
  return transport.request({ method: 'GET', path: objectPath(resource, namespace, name), timeoutMs });
}

/**
 * Creates the object `body` if it has no `resourceVersion`. Otherwise replaces the stored object, provided
 * that it still has that version.
 */
export function saveObject(
  { transport, namespace }: NamespaceAccess,
  resource: Resource,
  body: { metadata?: Metadata; [field: string]: unknown },
  timeoutMs?: number,
): Promise<ApiResponse> {
  const { name = '', resourceVersion } = body.metadata ?? {};
  const isNew = resourceVersion === undefined;
  const path = isNew ? collectionPath(resource, namespace) : objectPath(resource, namespace, name);
  const method = isNew ? 'POST' : 'PUT';
  return transport.request({ method, path, query: { fieldManager }, body, timeoutMs });
}

/**
 * Sends a JSON merge patch to the status of an object. Fields that `body.status` omits are unchanged. If
 * `body.metadata` has a `resourceVersion`, the patch applies only to that version.
 */
export function patchStatus(
  { transport, namespace }: NamespaceAccess,
  resource: Resource,
  name: string,
  body: { status: object; metadata?: Metadata },
  query: Record<string, string> = {},
): Promise<ApiResponse> {
  const path = `${objectPath(resource, namespace, name)}/status`;
  return transport.request(mergePatchRequest(path, body, query));
}
