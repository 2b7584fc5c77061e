/**
 * Where a key lives, as the primary of its partition sees it: it alone knows how far behind the others are.
 * One question, with little patience; whoever asks has a view of its own to fall back on.
 */
import { askProcess } from '../../platform/http/ask-process.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import { ownViewField } from './status-view.js';
import type { Explanation } from './status-view.js';

const timeoutMs = 500;
const bytesMax = 1024 * 1024;

/** Null if the primary does not answer, or sees another as the primary. */
export async function askPrimary(
  own: Explanation,
  key: Uint8Array,
  /** How processes of the cluster speak with each other. */
  keys: ClusterKeys,
): Promise<Explanation | null> {
  const url = own.voters.find(({ id }) => id === own.primary)?.url ?? null;
  if (url === null) return null;
  const query = new URLSearchParams({ key: Buffer.from(key).toString('utf8') });
  try {
    const question = { url: `${url}/v1/explain?${query.toString()}`, headers: { [ownViewField]: 'true' } };
    const seen = (await askProcess(keys, { ...question, timeoutMs, bytesMax })) as Explanation;
    return seen.seenBy === own.primary && seen.primary === own.primary ? seen : null;
  } catch {
    return null;
  }
}
