/**
 * What processes of one cluster show each other when they ask over the interface for clients how a worker is.
 * It follows from the cluster's key, tells nothing of it, and allows views alone.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { ClusterKeys } from '../stream/cluster-keys.js';

const purpose = 'views of a worker';

function tokenOf(secret: Buffer): string {
  return `Bearer kvv_${createHmac('sha256', secret).update(purpose).digest('base64url')}`;
}

/** Returns the `Authorization` header for the internal token, or no header before a key is loaded. */
export function ownAuthorization(keys: Pick<ClusterKeys, 'all'>): Record<string, string> {
  const [key] = keys.all;
  return key === undefined ? {} : { Authorization: tokenOf(key.secret) };
}

export function isOwnAuthorization(keys: Pick<ClusterKeys, 'all'> | null, authorization: string): boolean {
  const given = Buffer.from(authorization);
  return (keys?.all ?? []).some(({ secret }) => {
    const expected = Buffer.from(tokenOf(secret));
    return given.length === expected.length && timingSafeEqual(given, expected);
  });
}
