/** Pure functions that derive diagnostics from a controller's or worker's status response. */
import type { FaultToleranceStatus } from '../core/ring/fault-tolerance.js';
import { describeDegradedWorkers } from '../core/status-snapshot/degraded-message.js';

/** A diagnosed problem: what is failing, what recovery is waiting for, and a suggested command. */
export interface Diagnostic {
  problem: string;
  waitingFor: string;
  nextStep: string;
}

export interface WorkerStatus {
  id: string;
  url: string;
  state: string;
  suspect?: string;
  primaries: number;
  replicas: number;
  diskFull?: boolean;
}

/** A status response from the controller or a worker. Some optional fields come only from the controller. */
export interface StatusResponse {
  phase: string;
  message?: string;
  waitingFor?: string | null;
  workers: WorkerStatus[];
  partitions: {
    total: number;
    underReplicated: number;
    withoutQuorum: number;
    lowReplicationFactor: number;
    settling?: number;
  };
  /**
   * The configuration items, such as an access policy, that workers have rejected. A worker includes `reason`
   * for its own rejections. All other entries have no `reason`.
   */
  rejectedConfiguration?: { worker: string; kind: string; reason?: string }[];
  reportedBy: string;
}

/** The controller's report on which workers are safe to restart. */
export interface RestartSafetyResponse {
  summary: string;
  workers: { id: string; safe: boolean; withoutQuorum: number; reason: string }[];
  faultTolerance: FaultToleranceStatus;
  /** The state of the backups, if the controller reports it. */
  backup?: { state: 'good' | 'late' | 'failed' | 'none' | 'unknown'; message: string };
}

export interface ExplainResponse {
  key: string;
  partition: number;
  primary: string;
  voters: { id: string; url?: string; reachable: boolean; lag?: number }[];
  learners: string[];
  quorum: number;
  available: boolean;
  toleratesReplicaLoss: boolean;
  reportedBy: string;
}

const downStates = new Set(['degraded', 'suspected', 'unreachable']);

/** Returns whether every partition has a quorum, so that all keys are available. */
export function isClusterAvailable({ partitions }: StatusResponse): boolean {
  return partitions.total > 0 && partitions.withoutQuorum === 0;
}

export function diagnoseStatus(status: StatusResponse): Diagnostic[] {
  const { partitions, workers, phase } = status;
  const down = workers.filter(({ state }) => downStates.has(state)).map(({ id }) => id);
  const full = workers.filter(({ diskFull }) => diskFull === true).map(({ id }) => id);
  const remedy = full.length > 0 ? 'free disk space' : 'an update from the controller';
  const waitingFor = status.waitingFor ?? (down.length > 0 ? `${down.join(', ')} to return` : remedy);
  const nextStep = down[0] === undefined ? 'kvorum status' : logCommand(down[0]);
  const findings: Diagnostic[] = [];
  if (partitions.total === 0) {
    findings.push({ problem: `no keys are available yet: the cluster is ${phase}`, waitingFor, nextStep });
  } else if (partitions.withoutQuorum > 0) {
    const problem = `${partitions.withoutQuorum} of ${partitions.total} partitions have no quorum or no primary and are unavailable`;
    findings.push({ problem, waitingFor, nextStep });
  } else if (partitions.underReplicated > (partitions.settling ?? 0)) {
    const problem = `${partitions.underReplicated} of ${partitions.total} partitions are under-replicated; all keys are available`;
    findings.push({ problem, waitingFor, nextStep });
  } else if (partitions.lowReplicationFactor > 0) {
    findings.push({
      problem: `${partitions.lowReplicationFactor} of ${partitions.total} partitions are configured with fewer than three replicas`,
      waitingFor: 'three workers and a replication factor of 3',
      nextStep: isLocalProcess(workers[0]?.id)
        ? 'kvorum start --workers 3 --replication-factor 0    # after stopping the cluster'
        : 'kubectl get kvorumclusters -o yaml',
    });
  }
  if (full[0] !== undefined) {
    const problem = `disk full on ${full.join(', ')}: new values cannot be stored there`;
    const nextStep = isLocalProcess(full[0]) ? 'df -h' : logCommand(full[0]);
    findings.push({ problem, waitingFor: 'free disk space', nextStep });
  }
  return [...findings, ...workers.flatMap(diagnoseDegraded), ...diagnoseRejections(status)];
}

function diagnoseDegraded(worker: WorkerStatus): Diagnostic[] {
  const { id, suspect = '' } = worker;
  const waitingFor = `the ${suspect} of ${id} to recover`;
  return describeDegradedWorkers([worker]).map((problem) => ({
    problem,
    waitingFor,
    nextStep: logCommand(id),
  }));
}

/** Returns one finding per kind of rejected configuration. */
function diagnoseRejections({ rejectedConfiguration: all = [] }: StatusResponse): Diagnostic[] {
  const firstOfEachKind = all.filter((one) => one === all.find(({ kind }) => kind === one.kind));
  return firstOfEachKind.map(({ worker, kind, reason }) => {
    const workers = all.filter((other) => other.kind === kind).map((other) => other.worker);
    const what = kind.replaceAll('_', ' ');
    return {
      problem: `${what} rejected by ${workers.join(', ')}${reason === undefined ? '' : `: ${reason}`}`,
      waitingFor: `a corrected ${what}`,
      nextStep: isLocalProcess(worker) ? logCommand(worker) : `kubectl logs ${worker}`,
    };
  });
}

/** Reports overdue or failed backups. A cluster without backups is not reported as a problem. */
export function diagnoseBackups(
  { backup }: Pick<RestartSafetyResponse, 'backup'>,
  { workers }: StatusResponse,
): Diagnostic[] {
  if (backup?.state !== 'late' && backup?.state !== 'failed') return [];
  const nextStep = isLocalProcess(workers[0]?.id) ? 'kvorum backup' : 'kubectl get kvorumbackups';
  return [{ problem: `backups: ${backup.message}`, waitingFor: 'a successful backup', nextStep }];
}

export function controllerUnreachableDiagnostic(url: string): Diagnostic {
  return {
    problem: `the controller is unreachable at ${url}: keys are still served, but failover is not possible`,
    waitingFor: 'the controller to return',
    nextStep: logCommand('controller'),
  };
}

export function diagnoseKey(view: ExplainResponse): Diagnostic[] {
  const down = view.voters.filter(({ reachable }) => !reachable).map(({ id }) => id);
  const [first] = down;
  if (first === undefined) {
    if (view.toleratesReplicaLoss) return [];
    const problem = view.available
      ? 'the key becomes unavailable if one replica fails'
      : 'the key is unavailable, although its replicas are reachable';
    return [{ problem, waitingFor: 'more healthy replicas', nextStep: 'kvorum status' }];
  }
  const problem = view.available
    ? `${down.join(', ')} unreachable; the key is available${view.toleratesReplicaLoss ? '' : ', but cannot tolerate another failure'}`
    : `the key is unavailable: it requires a primary and ${view.quorum} of its ${view.voters.length} replicas with working disks`;
  const waitingFor = `${down.join(', ')} to return or to be replaced`;
  return [{ problem, waitingFor, nextStep: logCommand(first) }];
}

/** Returns a command that shows why a process is down. */
function logCommand(id: string): string {
  return isLocalProcess(id) ? `tail -n 20 kvorum-data/logs/${id}.log` : `kubectl describe pod ${id}`;
}

/**
 * Returns whether an ID belongs to a local process started by the launcher. Pod names start with the cluster
 * name.
 */
function isLocalProcess(id = ''): boolean {
  return /^(controller|worker-\d+)$/.test(id);
}
