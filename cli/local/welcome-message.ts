/**
 * The welcome message with example commands, printed once when the cluster becomes usable. It claims fault
 * tolerance only if the cluster already has it.
 */
import { safeReplicationFactor } from '../../core/ring/replication-factor.js';
import type { ClusterStatus } from './status-client.js';
import type { ManagedProcess } from './managed-process.js';

export type WelcomeMessageInput = Pick<ManagedProcess, 'pid'> & {
  plan: Pick<ManagedProcess['plan'], 'role' | 'url'>;
};

export interface ClientConnectionRequirements {
  /** Whether requests require a token. */
  requiresToken?: boolean;
  /** Path of the certificate of a private CA that clients must trust. */
  ca?: string | undefined;
  /** Name of the container in which the launcher runs; '' if it does not run in one. */
  container?: string;
}

export function formatWelcomeMessage(
  processes: readonly WelcomeMessageInput[],
  status: Pick<ClusterStatus, 'message' | 'waitingFor' | 'isFullyReplicated'>,
  directory: string,
  { requiresToken = false, ca, container = '' }: ClientConnectionRequirements = {},
): string {
  const workers = workersOf(processes);
  const urlOf = (index: number) => workers[index % workers.length]?.plan.url ?? '';
  const trust = ca === undefined ? '' : ` --cacert ${quotePath(ca)}`;
  const curlOptions = trust + (requiresToken ? ' -H "Authorization: Bearer $KVORUM_TOKEN"' : '');
  // Quote IPv6 URLs, because a shell treats their brackets as a glob pattern.
  const quoteUrl = (url: string) => (url.includes('[') ? `'${url}'` : url);
  const statusUrl = processes.find(({ plan }) => plan.role === 'controller')?.plan.url ?? urlOf(0);
  const inContainer =
    container === ''
      ? ''
      : ` and are deleted with the container unless you mount a volume (-v kvorum:${directory})`;
  return `
The cluster is ready. Any worker can serve any request. Status page: ${statusUrl}/
Try:

  curl -i${curlOptions} -X PUT --data-binary 'hello' ${quoteUrl(`${urlOf(0)}/v1/kv/greeting`)}
  curl -i${curlOptions} ${quoteUrl(`${urlOf(1)}/v1/kv/greeting`)}
  curl${curlOptions} ${quoteUrl(`${urlOf(2)}/v1/explain/greeting`)}
  curl ${quoteUrl(`${statusUrl}/v1/status`)}

${status.isFullyReplicated ? formatKillHint(workers, container) : formatReplicationWarning(workers.length, status)}

Data and logs are in ${directory}${inContainer}. Press Ctrl-C to stop the cluster.
`;
}

function quotePath(file: string): string {
  return /^[\w./-]+$/.test(file) ? file : `'${file.replaceAll("'", `'\\''`)}'`;
}

function formatReplicationWarning(
  workers: number,
  { message, waitingFor }: Pick<ClusterStatus, 'message' | 'waitingFor'>,
): string {
  let remedy = '';
  if (workers < safeReplicationFactor) remedy = ' Three replicas require at least three workers.';
  else if (waitingFor === null) remedy = ' Restart with --replication-factor 0 to use the default of three.';
  return `Some keys have fewer than three replicas: ${message}.${remedy}`;
}

/**
 * Returns the message that announces that all keys now have at least three replicas. It is printed only if
 * the cluster was not yet fully replicated when the startup message appeared.
 */
export function formatFullyReplicatedNotice(
  processes: readonly WelcomeMessageInput[],
  container = '',
): string {
  return `
All keys now have at least three replicas. ${formatKillHint(workersOf(processes), container)}
`;
}

function workersOf(processes: readonly WelcomeMessageInput[]): WelcomeMessageInput[] {
  return processes.filter(({ plan }) => plan.role === 'worker');
}

function formatKillHint([worker]: readonly WelcomeMessageInput[], container: string): string {
  const kill = `kill -9 ${worker?.pid ?? 'PID'}`;
  // PIDs inside a container differ from those on the host.
  const command = container === '' ? kill : `docker exec ${container} sh -c '${kill}'`;
  return `To test failover, kill any one worker. No data is lost:\n\n  ${command}`;
}
