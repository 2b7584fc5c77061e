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

export function requiredPermissions(call: ApiRequest): readonly RequiredPermission[] {
  switch (call.type) {
    case 'row':
      return permissionsOfRow(call);
    case 'watch':
      return permissionsOfWatch(call);
    case 'explain':
      // The response describes only the key's partition and reveals nothing about the key itself.
      return [call.isOwn ? { verb: 'view', keys: null } : { verb: 'read', keys: call.key }];
    case 'view':
      return [{ verb: 'view', keys: null }];
    case 'import':
      return [];
    default:
      return permissionsOf(call);
  }
}

/** Returns whether a permission is one that changes data. */
export function isWritePermission({ verb }: RequiredPermission): boolean {
  return verb === 'write' || verb === 'delete';
}

/** Returns whether a request can change data. */
export function isWriteRequest(call: ApiRequest): boolean {
  return call.type === 'import' || requiredPermissions(call).some(isWritePermission);
}
