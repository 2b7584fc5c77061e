/**
 * The bearer token that the processes of a cluster use to call each other's HTTP status endpoints. The token
 * is an HMAC computed with the cluster key (the secret that all processes share), so it does not reveal that
 * key. It grants only the `view` permission, which covers the cluster status but no stored data.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { ClusterKeys } from '../stream/cluster-keys.js';

const purpose = 'views of a worker';

function deriveToken(secret: Buffer): string {
  return `Bearer kvv_${createHmac('sha256', secret).update(purpose).digest('base64url')}`;
}

/**
 * Returns the `Authorization` header with which this process authenticates to the other processes of its
 * cluster. The token is derived from the cluster key, so the result is empty until that key has been loaded.
 */
export function internalAuthorizationHeader(keys: Pick<ClusterKeys, 'all'>): Record<string, string> {
  const [key] = keys.all;
  return key === undefined ? {} : { Authorization: deriveToken(key.secret) };
}

/** Whether `authorization` is the internal token of any current cluster key. Compares in constant time. */
export function isInternalAuthorization(
  keys: Pick<ClusterKeys, 'all'> | null,
  authorization: string,
): boolean {
  const given = Buffer.from(authorization);
  return (keys?.all ?? []).some(({ secret }) => {
    const expected = Buffer.from(deriveToken(secret));
    return given.length === expected.length && timingSafeEqual(given, expected);
  });
}
