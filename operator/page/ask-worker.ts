/** Fetches a worker's recent activity from its `/v1/activity` endpoint. */
import { askProcess } from '../../platform/http/ask-process.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import type { AskWorker } from './worker-activities.js';

const timeoutMs = 1_000;
const bytesMax = 1024 * 1024;

export function askWorkerAs(keys: ClusterKeys): AskWorker {
  return (url, since) => askProcess(keys, { url: `${url}/v1/activity?since=${since}`, timeoutMs, bytesMax });
}
