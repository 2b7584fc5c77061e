/** The status of an object, which nobody but the operator writes. */
import type { ApiReply, ApiTransport } from './api/api-transport.js';
import { objectPath } from './api/resource-paths.js';
import type { Resource } from './api/resource-paths.js';
import { fieldManager } from './field-owner.js';

export interface StatusPatch {
  status: object;
  /** With a version, it is refused where the object has another by now. */
  metadata?: object;
}

/** What `body` does not name stays as it is. */
export function patchStatus(
  { transport, namespace }: { transport: ApiTransport; namespace: string },
  resource: Resource,
  name: string,
  body: StatusPatch,
  query: Record<string, string> = {},
): Promise<ApiReply> {
  return transport.request({
    method: 'PATCH',
    path: `${objectPath(resource, namespace, name)}/status`,
    query: { fieldManager, ...query },
    body,
    contentType: 'application/merge-patch+json',
  });
}
