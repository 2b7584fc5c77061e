/**
 * The internal token, with which the processes of a cluster query each other's status endpoints on the client
 * port. It is an HMAC derived from the cluster key, so it does not reveal the key. It grants only `view`.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { ClusterKeys } from '../stream/cluster-keys.js';

const purpose = 'views of a worker';

function deriveToken(secret: Buffer): string {
  return `Bearer kvv_${createHmac('sha256', secret).update(purpose).digest('base64url')}`;
}

/** Returns the `Authorization` header for the internal token, or no header before a key is loaded. */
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
