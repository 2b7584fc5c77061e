/** Requests that read or write Kubernetes objects in the operator's namespace. */
import { fieldManager, mergePatchRequest, type ApiContext, type ApiResponse } from './api/api-transport.js';
import { apiListItems, type ApiList, type ApiObject, type Metadata } from './api/api-objects.js';
import { collectionPath, objectPath, type Resource } from './api/resource-paths.js';
import type { StatusUpdate } from './schemas/parse-fields.js';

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

/**
 * Patches the status of an object, unless it already has the values in `status`. Null removes a field.
 * Returns false if the write failed.
 */
export async function updateStatus<Status extends object>(
  access: NamespaceAccess,
  resource: Resource,
  object: { name: string; status: Status },
  status: Partial<StatusUpdate<Status>>,
): Promise<boolean> {
  const isCurrent = ([name, value]: [string, unknown]) =>
    JSON.stringify(value ?? null) === JSON.stringify(object.status[name as keyof Status] ?? null);
  if (Object.entries(status).every(isCurrent)) return true;
  return (await patchStatus(access, resource, object.name, { status })).type === 'done';
}

/** Lists the objects that `query` selects, bypassing the watch cache. Returns null if the request failed. */
export async function listObjects(
  { transport, namespace }: NamespaceAccess,
  resource: Resource,
  query: Record<string, string>,
): Promise<ApiObject[] | null> {
  const path = collectionPath(resource, namespace);
  const response = await transport.request({ method: 'GET', path, query });
  return response.type === 'done' ? apiListItems(response.body as ApiList) : null;
}
