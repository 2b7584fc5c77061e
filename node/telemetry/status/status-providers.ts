/** Implements the status endpoints and health probes of a running worker. All state is read on demand. */
import { readWorkerActivity, type WorkerActivitySource } from './worker-activity-report.js';
import type { ConfigRejectionTracker } from './rejected-configuration.js';
import {
  buildStatusResponse,
  explainKey,
  localStatusOnlyHeader,
  type KeyExplanation,
  type LocalWorkerState,
  type StatusProviders,
} from './status-view.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { Worker } from '../../replica/worker.js';
import type { TlsMode } from '../../../platform/configuration/tls-settings.js';
import type { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import type { HealthProbes } from '../../../platform/http/probe-routes.js';
import { fetchInternalJson } from '../../../platform/http/internal-client.js';
import { decodeKey } from '../../service/json-fields.js';

/** The state of a worker that both its status endpoints and its metrics read. */
export interface WorkerTelemetrySources {
  id: WorkerId;
  worker: Worker;
  isLeaving: () => boolean;
  rejected: ConfigRejectionTracker;
  /** Returns the monotonic time in milliseconds. */
  now: () => number;
}

export interface StatusSources extends WorkerTelemetrySources {
  /** Returns the process ID of a peer, or null if it is not connected. */
  pidOf: (peer: WorkerId) => number | null;
  /** Returns true if access control is enabled but no access policy is loaded. */
  isPolicyMissing: () => boolean;
  tls: { readonly mode: TlsMode; readonly isCertificateMissing: boolean };
  /** The cluster keys that secure communication between processes. */
  keys: ClusterKeys;
  activity: WorkerActivitySource;
}

export function createStatusProviders(sources: StatusSources): StatusProviders {
  const localState = createLocalState(sources);
  return {
    ring: () => sources.worker.ring(),
    status: () => buildStatusResponse(sources.worker.ring(), localState),
    async explain(key, source) {
      const ring = sources.worker.ring();
      const own = ring === null ? null : explainKey(ring, key, localState);
      if (own === null || source === 'own' || !localState.isConnected(own.primary)) return own;
      return (await fetchExplanationFromPrimary(own, key, sources.keys)) ?? own;
    },
    activity: (since) => readWorkerActivity(sources.activity, since),
  };
}

function createLocalState(sources: StatusSources): LocalWorkerState {
  const { id, worker, pidOf, tls, rejected } = sources;
  return {
    id,
    pid: process.pid,
    pidOf,
    rejections: () => rejected.current(),
    isConnected: (peer) => pidOf(peer) !== null,
    hasStore: (replica) => worker.storeIdOf(replica.id) === replica.storeId,
    isDiskStalled: (member) => worker.isDiskStalled(member),
    isDiskFull: (member) => worker.isDiskFull(member),
    suspectOf: (member) => worker.degradedWorkers().find((one) => one.id === member)?.suspect,
    isPrimaryBlocked: (partition) => worker.isPrimaryBlocked(partition),
    get isSecure() {
      return tls.mode === 'required';
    },
    get quarantine() {
      return worker.quarantine;
    },
    lag(partition, voter) {
      const replica = worker.inspect().find((found) => found.partition === partition);
      if (replica?.leader?.active !== true) return null;
      if (voter === id) return 0;
      const progress = replica.leader.peers.get(voter);
      return progress === undefined ? null : Math.max(0, replica.log.lastSeq - progress.matchSeq);
    },
  };
}

/**
 * Returns the health probes. Liveness requires only a responsive event loop, because losing the quorum must
 * not get a worker killed.
 */
export function createWorkerProbes(
  sources: Pick<StatusSources, 'worker' | 'isLeaving' | 'isPolicyMissing' | 'tls'>,
): HealthProbes {
  const { worker, isLeaving, isPolicyMissing, tls } = sources;
  return {
    live: () => null,
    started: () => null,
    ready() {
      if (isLeaving()) return 'this worker is shutting down';
      if (isPolicyMissing()) return 'the access policy is not loaded; see the worker log';
      if (tls.isCertificateMissing) return 'the serving certificate is not loaded; see the worker log';
      if (worker.ring() === null) return 'this worker has not received a ring yet';
      return worker.unfitReason();
    },
  };
}

const fetchLimits = { timeoutMs: 500, maxBytes: 1024 * 1024 };

/**
 * Asks a key's primary where the key is stored (`/v1/explain`). Returns null if that worker does not respond,
 * or names another worker as the primary.
 */
async function fetchExplanationFromPrimary(
  own: KeyExplanation,
  key: Uint8Array,
  /** The cluster keys that secure communication between processes. */
  keys: ClusterKeys,
): Promise<KeyExplanation | null> {
  const url = own.voters.find(({ id }) => id === own.primary)?.url ?? null;
  if (url === null) return null;
  const query = new URLSearchParams({ key: decodeKey(key) });
  try {
    const request = {
      url: `${url}/v1/explain?${query.toString()}`,
      headers: { [localStatusOnlyHeader]: 'true' },
    };
    const seen = (await fetchInternalJson(keys, { ...request, ...fetchLimits })) as KeyExplanation;
    return seen.reportedBy === own.primary && seen.primary === own.primary ? seen : null;
  } catch {
    return null;
  }
}
