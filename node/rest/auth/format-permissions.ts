/** Describes a required permission for error messages and the audit log. */
import { Buffer } from 'node:buffer';
import type { RequiredPermission } from '../../../core/access/permissions.js';
import { endOfPrefix, minDataKey } from '../../../core/protocol/model/key-range.js';

const maxQuotedLength = 200;

/** The scope of a permission: one key, a prefix or a range. Empty for cluster-wide permissions. */
export interface PermissionScope {
  key?: string;
  prefix?: string;
  from?: string;
  /** Exclusive upper bound. */
  to?: string;
}

export function permissionScope({ keys }: RequiredPermission): PermissionScope {
  if (keys === null) return {};
  if (keys instanceof Uint8Array) return { key: textOf(keys) };
  const { start, end } = keys;
  const isFirst = Buffer.compare(start, minDataKey) === 0;
  if (isFirst && end === null) return { prefix: '' };
  const prefixEnd = endOfPrefix(start);
  if (prefixEnd !== null && end !== null && Buffer.compare(prefixEnd, end) === 0)
    return { prefix: textOf(start) };
  return { from: isFirst ? '' : textOf(start), ...(end === null ? {} : { to: textOf(end) }) };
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

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('utf8');
}
