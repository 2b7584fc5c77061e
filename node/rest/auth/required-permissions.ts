/**
 * Determines the permissions that each API request requires. The permissions of data operations are declared
 * in `node/service/operations`.
 *
 * A client needs permission for any data that the response can reveal. For example, a conditional write also
 * requires `read`, because its response reveals whether the condition was met and, in a `412`, the key's
 * version. The same applies to the result of an increment, and to a stored response that is replayed for a
 * retry.
 *
 * There is one exception: a client with only `write` permission can learn whether the key existed.
 */
import type { RequiredPermission } from '../../../core/access/permissions.js';
import { permissionsOfCommand } from '../../service/operation-registry.js';
import { permissionsOfWatch } from '../../service/watch/watch-command.js';
import { permissionsOfRow } from '../../service/import/file-importer.js';
import type { ApiRequest } from '../request-types.js';
import { Buffer } from 'node:buffer';
import { prefixUpperBound, minDataKey } from '../../../core/protocol/model/key-range.js';
import { decodeKey } from '../../service/json-fields.js';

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
    case 'multiplex':
      return [];
    default:
      return permissionsOfCommand(apiRequest);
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

const maxQuotedLength = 200;

/** The scope of a permission: one key, a prefix or a range. Empty for cluster-wide permissions. */
interface PermissionScope {
  key?: string;
  prefix?: string;
  from?: string;
  /** Exclusive upper bound. */
  to?: string;
}

export function permissionScope({ keys }: RequiredPermission): PermissionScope {
  if (keys === null) return {};
  if (keys instanceof Uint8Array) return { key: decodeKey(keys) };
  const { start, end } = keys;
  const isFirst = Buffer.compare(start, minDataKey) === 0;
  if (isFirst && end === null) return { prefix: '' };
  const prefixEnd = prefixUpperBound(start);
  if (prefixEnd !== null && end !== null && Buffer.compare(prefixEnd, end) === 0)
    return { prefix: decodeKey(start) };
  return { from: isFirst ? '' : decodeKey(start), ...(end === null ? {} : { to: decodeKey(end) }) };
}

/** Formats a permission, for example `read "shop/1"`. */
export function formatPermission(permission: RequiredPermission): string {
  const { key, prefix, from, to } = permissionScope(permission);
  const quoted = (text: string) => JSON.stringify(text.slice(0, maxQuotedLength));
  if (key !== undefined) return `${permission.verb} ${quoted(key)}`;
  if (prefix === '') return `${permission.verb} all keys`;
  if (prefix !== undefined) return `${permission.verb} all keys with the prefix ${quoted(prefix)}`;
  if (from === undefined) return 'view the cluster status';
  return `${permission.verb} all keys from ${quoted(from)} ${to === undefined ? 'onward' : `to ${quoted(to)}`}`;
}
