/** Fetches a worker's recent activity from its `/v1/activity` endpoint. */
import { fetchFromProcess } from '../../platform/http/internal-client.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import type { ActivityFetcher } from './activity-poller.js';

const timeoutMs = 1_000;
const bytesMax = 1024 * 1024;

export function createActivityFetcher(keys: ClusterKeys): ActivityFetcher {
  return (url, since) =>
    fetchFromProcess(keys, { url: `${url}/v1/activity?since=${since}`, timeoutMs, maxBytes: bytesMax });
}
