/**
 * Returns the permissions that each request requires. Commands declare theirs in `node/service/operations`.
 *
 * Permissions cover everything that a response can reveal: whether a condition is met, the version in a `412`,
 * the result of an increment, and the first response in a retry. A conditional write therefore requires `read`.
 * Learning whether the key existed is part of `write`.
 */
import type { RequiredPermission } from '../../../core/access/permissions.js';
import { permissionsOf } from '../../service/commands.js';
import { permissionsOfWatch } from '../../service/watch/watch-command.js';
import { permissionsOfRow } from '../../service/import/import-file.js';
import type { ApiRequest } from '../request-types.js';

export function requiredPermissions(apiRequest: ApiRequest): readonly RequiredPermission[] {
  switch (apiRequest.type) {
    case 'row':
      return permissionsOfRow(apiRequest);
    case 'watch':
      return permissionsOfWatch(apiRequest);
    case 'explain':
      // The response describes only the key's partition and reveals nothing about the key itself.
      return [apiRequest.isOwn ? { verb: 'view', keys: null } : { verb: 'read', keys: apiRequest.key }];
    case 'view':
      return [{ verb: 'view', keys: null }];
    case 'import':
      return [];
    default:
      return permissionsOf(apiRequest);
  }
}

/** Returns whether a permission is one that changes data. */
export function isWritePermission({ verb }: RequiredPermission): boolean {
  return verb === 'write' || verb === 'delete';
}

/** Returns whether a request can change data. */
export function isWriteRequest(apiRequest: ApiRequest): boolean {
  return apiRequest.type === 'import' || requiredPermissions(apiRequest).some(isWritePermission);
}
