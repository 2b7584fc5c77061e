/** Implements the status endpoints and health probes of a running worker. All state is read on demand. */
import { readActivity, type ActivitySource } from './activity.js';
import type { PendingReconfigurations } from './pending-reconfigurations.js';
import type { RejectedConfiguration } from './rejected-configuration.js';
import {
  explainKey,
  buildStatusResponse,
  type StatusProviders,
  type LocalWorkerState,
} from './status-view.js';
import { fetchExplanationFromPrimary } from './explain-from-primary.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { Worker } from '../../replica/worker.js';
import type { TlsMode } from '../../../platform/configuration/tls-settings.js';
import type { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import type { Probes } from '../../../platform/http/probe-routes.js';

export interface StatusSources {
  id: WorkerId;
  worker: Worker;
  /** Returns the process ID of a peer, or null if it is not connected. */
  pidOf: (peer: WorkerId) => number | null;
  isLeaving: () => boolean;
  /** Returns true if access control is enabled but no access policy is loaded. */
  isPolicyMissing: () => boolean;
  tls: { readonly mode: TlsMode; readonly isCertificateMissing: boolean };
  rejected: RejectedConfiguration;
  /** The cluster keys that secure communication between processes. */
  keys: ClusterKeys;
  /** Updated with each ring that the worker adopts. */
  reconfigurations: PendingReconfigurations;
  /** Returns the monotonic time in milliseconds. */
  now: () => number;
  activity: ActivitySource;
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
    activity: (since) => readActivity(sources.activity, since),
  };
}

function createLocalState({
  id,
  worker,
  pidOf,
  reconfigurations,
  now,
  tls,
  rejected,
}: StatusSources): LocalWorkerState {
  return {
    id,
    pid: process.pid,
    pidOf,
    rejections: () => rejected.current(),
    isConnected: (peer) => pidOf(peer) !== null,
    reconfigurationAgeMs: (partition) => reconfigurations.ageMs(partition, now()),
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
 * Returns true if the worker reaches neither a controller nor a quorum of any partition. A worker that still
 * reaches a controller stays ready: it serves eventual reads, and the controller decides whether it is dead.
 */
function isIsolated(sources: StatusSources): boolean {
  if (sources.worker.controllerCount > 0) return false;
  const { total, withoutQuorum } = buildStatusResponse(
    sources.worker.ring(),
    createLocalState(sources),
  ).partitions;
  return withoutQuorum === total;
}

/**
 * Returns the health probes. Liveness requires only a responsive event loop, because losing the quorum must
 * not get a worker killed.
 */
export function createWorkerProbes(sources: StatusSources): Probes {
  const { worker, isLeaving, isPolicyMissing, tls } = sources;
  return {
    live: () => null,
    started: () => null,
    ready() {
      if (isLeaving()) return 'this worker is shutting down';
      if (isPolicyMissing()) return 'the access policy is not loaded; see the worker log';
      if (tls.isCertificateMissing) return 'the serving certificate is not loaded; see the worker log';
      if (worker.ring() === null) return 'this worker has not received a ring yet';
      return isIsolated(sources)
        ? 'this worker reaches neither a controller nor a quorum of any partition'
        : null;
    },
  };
}
