/** Patches the status subresource of an object. Only the operator writes these statuses. */
import { patchRequest, type ApiResponse, type ApiTransport } from './api/api-transport.js';
import { objectPath, type Resource } from './api/resource-paths.js';
import { withPreviousNames } from './schemas/renamed-fields.js';

export interface StatusPatch {
  status: object;
  /** Include `resourceVersion` to make the patch conditional on that version. */
  metadata?: object;
}

/** Sends a JSON merge patch to the status. Fields that `body` omits are unchanged. */
export function patchStatus(
  { transport, namespace }: { transport: ApiTransport; namespace: string },
  resource: Resource,
  name: string,
  body: StatusPatch,
  query: Record<string, string> = {},
): Promise<ApiResponse> {
  const path = `${objectPath(resource, namespace, name)}/status`;
  return transport.request(
    patchRequest(path, { ...body, status: withPreviousNames(resource, body.status) }, query),
  );
}
