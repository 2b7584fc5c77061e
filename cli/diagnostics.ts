/** Pure functions that derive diagnostics from a controller's or worker's status response. */

/** A diagnosed problem: what is failing, what recovery is waiting for, and a suggested command. */
export interface Diagnostic {
  fails: string;
  awaits: string;
  next: string;
}

export interface WorkerStatus {
  id: string;
  url: string;
  state: string;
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
  /** Only a worker gives reasons, and only its own. */
  rejectedConfiguration?: { worker: string; kind: string; reason?: string }[];
  reportedBy: string;
}

/** The controller's report on which workers are safe to restart. */
export interface RestartSafetyResponse {
  summary: string;
  workers: { id: string; safe: boolean; withoutQuorum: number; reason: string }[];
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
  toleratesReplicaLoss: boolean;
  reportedBy: string;
}

const downStates = new Set(['suspected', 'unreachable']);

/** Returns whether every partition has a quorum, so that all keys are available. */
export function isClusterAvailable({ partitions }: StatusResponse): boolean {
  return partitions.total > 0 && partitions.withoutQuorum === 0;
}

export function diagnoseStatus(status: StatusResponse): Diagnostic[] {
  const { partitions, workers, phase } = status;
  const down = workers.filter(({ state }) => downStates.has(state)).map(({ id }) => id);
  const awaits =
    status.waitingFor ?? (down.length > 0 ? `${down.join(', ')} to return` : 'what the controller knows');
  const next = down[0] === undefined ? 'kvorum status' : logCommand(down[0]);
  const findings: Diagnostic[] = [];
  if (partitions.total === 0) {
    findings.push({ fails: `no key can be used yet: the store is ${phase}`, awaits, next });
  } else if (partitions.withoutQuorum > 0) {
    const fails = `${partitions.withoutQuorum} of ${partitions.total} partitions can be neither read nor written`;
    findings.push({ fails, awaits, next });
  } else if (partitions.underReplicated > (partitions.settling ?? 0)) {
    const fails = `${partitions.underReplicated} of ${partitions.total} partitions lack a copy; all can be used`;
    findings.push({ fails, awaits, next });
  } else if (partitions.lowReplicationFactor > 0) {
    findings.push({
      fails: `${partitions.lowReplicationFactor} of ${partitions.total} partitions have fewer than three copies, and no more are asked for`,
      awaits: 'three workers, and a replication factor of three',
      next: isLocalProcess(workers[0]?.id)
        ? 'kvorum start --workers 3 --replication-factor 0    # once it is stopped'
        : 'kubectl get kvorumclusters -o yaml',
    });
  }
  const full = workers.filter(({ diskFull }) => diskFull === true).map(({ id }) => id);
  if (full[0] !== undefined) {
    const fails = `no room on the disk of ${full.join(', ')}: deleting goes on, writing does not`;
    findings.push({ fails, awaits: 'room', next: isLocalProcess(full[0]) ? 'df -h' : logCommand(full[0]) });
  }
  return [...findings, ...diagnoseRejections(status)];
}

/** Returns one finding per kind of rejected configuration. */
function diagnoseRejections({ rejectedConfiguration: all = [] }: StatusResponse): Diagnostic[] {
  const firstOfEachKind = all.filter((one) => one === all.find(({ kind }) => kind === one.kind));
  return firstOfEachKind.map(({ worker, kind, reason }) => {
    const workers = all.filter((other) => other.kind === kind).map((other) => other.worker);
    const what = kind.replaceAll('_', ' ');
    return {
      fails: `${what} rejected by ${workers.join(', ')}${reason === undefined ? '' : `: ${reason}`}`,
      awaits: `a corrected ${what}`,
      next: isLocalProcess(worker) ? logCommand(worker) : `kubectl logs ${worker}`,
    };
  });
}

/** Reports overdue or failed backups. A cluster without backups is not reported as a problem. */
export function diagnoseBackups(
  { backup }: Pick<RestartSafetyResponse, 'backup'>,
  { workers }: StatusResponse,
): Diagnostic[] {
  if (backup?.state !== 'late' && backup?.state !== 'failed') return [];
  const next = isLocalProcess(workers[0]?.id) ? 'kvorum backup' : 'kubectl get kvorumbackups';
  return [{ fails: `backups: ${backup.message}`, awaits: 'another good backup', next }];
}

export function controllerUnreachableDiagnostic(url: string): Diagnostic {
  return {
    fails: `the controller does not answer at ${url}: keys are served, but after a loss nobody would act`,
    awaits: 'its return',
    next: logCommand('controller'),
  };
}

/** Returns whether a quorum of the key's voters is reachable. */
export function isWritable({ voters, quorum }: ExplainResponse): boolean {
  return voters.filter(({ reachable }) => reachable).length >= quorum;
}

export function diagnoseKey(view: ExplainResponse): Diagnostic[] {
  const down = view.voters.filter(({ reachable }) => !reachable).map(({ id }) => id);
  const [first] = down;
  if (first === undefined) {
    if (view.toleratesReplicaLoss) return [];
    const fails = 'one more loss, and the key could not be written';
    return [{ fails, awaits: 'more copies', next: 'kvorum status' }];
  }
  const fails = isWritable(view)
    ? `${down.join(', ')} cannot be reached; the key can be used${view.toleratesReplicaLoss ? '' : ', until one more is lost'}`
    : `the key can be neither read nor written: ${view.quorum} of its ${view.voters.length} copies are needed`;
  return [{ fails, awaits: `${down.join(', ')} to return, or to be replaced`, next: logCommand(first) }];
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
