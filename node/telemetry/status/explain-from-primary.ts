/**
 * Requests a key's placement from the primary of its partition, the only worker that knows the lag of the
 * other replicas. It makes one attempt with a short timeout, because the caller can fall back on its own
 * view.
 */
import { fetchFromProcess } from '../../../platform/http/internal-client.js';
import type { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import { localViewHeader, type KeyExplanation } from './status-view.js';

const timeoutMs = 500;
const bytesMax = 1024 * 1024;

/**
 * Returns the primary's explanation of a key, or null if it does not respond or reports another worker as
 * primary.
 */
export async function fetchExplanationFromPrimary(
  own: KeyExplanation,
  key: Uint8Array,
  /** The cluster keys that secure communication between processes. */
  keys: ClusterKeys,
): Promise<KeyExplanation | null> {
  const url = own.voters.find(({ id }) => id === own.primary)?.url ?? null;
  if (url === null) return null;
  const query = new URLSearchParams({ key: Buffer.from(key).toString('utf8') });
  try {
    const request = { url: `${url}/v1/explain?${query.toString()}`, headers: { [localViewHeader]: 'true' } };
    const seen = (await fetchFromProcess(keys, {
      ...request,
      timeoutMs,
      maxBytes: bytesMax,
    })) as KeyExplanation;
    return seen.reportedBy === own.primary && seen.primary === own.primary ? seen : null;
  } catch {
    return null;
  }
}
