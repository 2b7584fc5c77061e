/** The `status` and `explain` commands, which report problems and suggest a next step for each. */
import type { Command } from 'commander';
import { describeFaultTolerance } from '../../core/ring/fault-tolerance.js';
import { KvorumError, UnavailableError } from '../../client/src/index.js';
import { defaultControllerUrl, type ControllerLookupOptions } from '../connection/controller-discovery.js';
import type { CommandOutcome } from '../exit-codes.js';
import {
  diagnoseBackups,
  controllerUnreachableDiagnostic,
  diagnoseKey,
  isClusterAvailable,
  diagnoseStatus,
  type ExplainResponse,
  type Diagnostic,
  type RestartSafetyResponse,
  type StatusResponse,
} from '../diagnostics.js';
import { formatTable, writeData, writeJson } from '../output.js';
import { isDefaultCluster, normalizeUrl, type ConnectionOptions } from '../connection/connection-options.js';
import { validateArgumentText } from '../value-input.js';
import { fetchControllerStatus, fetchWorkerStatus } from '../connection/status-client.js';
import { sharedHelpTexts, type CommandActionFactory } from './command-definition.js';

const statusPath = '/v1/status';

async function status(options: ControllerLookupOptions): Promise<CommandOutcome> {
  const { view, findings: found, restarts } = await readStatus(options);
  const findings = [...found, ...(restarts === null ? [] : diagnoseBackups(restarts, view))];
  if (options.output === 'json') {
    const { workers, backup, faultTolerance } = restarts ?? {};
    await writeJson({ ...view, findings, restarts: workers, backup, faultTolerance });
  } else {
    const safe = new Map(restarts?.workers.map((worker) => [worker.id, worker.safe ? 'safe' : 'unsafe']));
    const rows = view.workers.map(({ id, url, state, primaries, replicas }) =>
      [id, url, state, primaries, replicas, safe.get(id) ?? ''].map(String),
    );
    const titles = ['WORKER', 'URL', 'STATE', 'PRIMARIES', 'REPLICAS', restarts === null ? '' : 'RESTART'];
    const { backup } = restarts ?? {};
    const backupLine = backup?.state === 'good' ? `${backup.message}\n` : '';
    const summary =
      restarts === null
        ? '\nFault tolerance and backups were not checked: no report from the controller (see --controller).\n'
        : `\n${describeFaultTolerance(restarts.faultTolerance)}.\n${restarts.summary}\n${backupLine}`;
    const table = `${formatTable([titles, ...rows])}${summary}`;
    const heading = `${view.message ?? view.phase} (reported by ${view.reportedBy})`;
    await writeData(`${heading}\n\n${table}${formatDiagnostics(findings)}`);
  }
  return isClusterAvailable(view) ? 'done' : 'no';
}

interface StatusReport {
  view: StatusResponse;
  findings: Diagnostic[];
  /**
   * The controller's report on which workers are safe to restart, or null if the report could not be fetched.
   */
  restarts: RestartSafetyResponse | null;
}

/**
 * Reads the cluster status from the controller, which reports the most detail. Falls back to a worker if the
 * controller is down or its address is unknown.
 */
async function readStatus(options: ControllerLookupOptions): Promise<StatusReport> {
  // Reserve half of the timeout for the workers, in case the controller does not respond.
  const attempt = { ...options, timeout: options.timeout / 2 };
  const given = options.controller ?? (isDefaultCluster(options) ? defaultControllerUrl : undefined);
  const findings: Diagnostic[] = [];
  if (given !== undefined) {
    const controller = normalizeUrl(given);
    try {
      const view = await fetchControllerStatus<StatusResponse>(attempt, [controller], statusPath);
      const restarts = await readRestarts(attempt, () => Promise.resolve([controller]));
      return { view, findings: diagnoseStatus(view), restarts };
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
      findings.push(controllerUnreachableDiagnostic(controller));
    }
  }
  const { kubeCluster } = options;
  const view = await fetchWorkerStatus<StatusResponse>(attempt, statusPath);
  const restarts = kubeCluster && (await readRestarts(attempt, kubeCluster.controllers));
  findings.push(...withClusterFlags(diagnoseStatus(view), options));
  return { view, findings, restarts: restarts ?? null };
}

/**
 * Fetches the report on which workers are safe to restart. Only the active controller serves the report, so
 * each controller address is tried in turn. Returns null if the report cannot be fetched.
 */
async function readRestarts(
  options: ConnectionOptions,
  controllers: () => Promise<string[]>,
): Promise<RestartSafetyResponse | null> {
  try {
    return await fetchControllerStatus(options, await controllers(), '/v1/restart-safety');
  } catch (error) {
    // The controller is unreachable.
    if (error instanceof KvorumError) return null;
    throw error;
  }
}

async function explain(key: string, options: ConnectionOptions): Promise<CommandOutcome> {
  const target = `/v1/explain?key=${encodeURIComponent(validateArgumentText(key))}`;
  const view = await fetchWorkerStatus<ExplainResponse>(options, target);
  const findings = withClusterFlags(diagnoseKey(view), options);
  if (options.output === 'json') {
    await writeJson({ ...view, findings });
  } else {
    const rows = view.voters.map(({ id, url = '', reachable, lag }) => [
      ...[id, url, id === view.primary ? 'primary' : 'follower', reachable ? 'yes' : 'NO'],
      lag === undefined ? '' : String(lag),
    ]);
    const table = formatTable([['REPLICA', 'URL', 'ROLE', 'REACHABLE', 'LAG (ENTRIES)'], ...rows]);
    const location = `${JSON.stringify(view.key)} is in partition ${view.partition} (reported by ${view.reportedBy})`;
    await writeData(`${location}\n\n${table}${formatDiagnostics(findings)}`);
  }
  return view.available ? 'done' : 'no';
}

/**
 * Adds Kubernetes connection flags to the commands that the diagnostics suggest as next steps. The suggested
 * commands then target the cluster that was just checked. Does nothing if the CLI is not connected through
 * Kubernetes.
 */
function withClusterFlags(findings: Diagnostic[], { kubeCluster }: ConnectionOptions): Diagnostic[] {
  if (kubeCluster === undefined) return findings;
  return findings.map((one) => ({ ...one, nextStep: kubeCluster.addSelectionFlags(one.nextStep) }));
}

function formatDiagnostics(findings: readonly Diagnostic[]): string {
  const format = ({ problem, waitingFor, nextStep }: Diagnostic) =>
    `\nproblem:     ${problem}\nwaiting for: ${waitingFor}\nnext step:   ${nextStep}\n`;
  return findings.map(format).join('');
}

/** Registers `status` and `explain`. */
export function addStatusCommands(program: Command, action: CommandActionFactory): void {
  program
    .command('status')
    .description('show the health of the cluster, and suggest a next step for each problem')
    .option('--controller <URL>', 'URL of the controller (default: localhost:7400 for the local cluster)')
    .action(action('read', status));
  program
    .command('explain')
    .description('show the partition, replicas and availability of a key')
    .argument('<KEY>', sharedHelpTexts.key)
    .action(action('read', explain));
}
