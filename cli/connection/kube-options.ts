/**
 * The `--kube` option and the options that select a cluster in Kubernetes. `kubectl kvorum` implies `--kube`.
 * Without it, a command never falls back from a local cluster to Kubernetes.
 */
import { Option, type Command } from 'commander';
import { KvorumError, UnavailableError } from '../../client/src/index.js';
import { completionCommandName } from '../commands/completion.js';
import { UsageError } from '../exit-codes.js';
import type { ClusterSelectionOptions, SelectedCluster } from './kubernetes/cluster-selection.js';
import { printNotice } from '../output.js';
import type { ConnectionOptions } from './connection-options.js';

export type KubeOptions = ClusterSelectionOptions & ConnectionOptions;

const selectionOptions = ['context', 'namespace', 'cluster'] as const;
/** Commands that do not connect to worker pods, so that they also work while there are none. */
const commandsWithoutWorkers = new Set([
  ...['start', 'unquarantine', 'token', 'backup-keygen', 'completion', completionCommandName],
  ...['connect', 'backup', 'restore', 'restore-cluster', 'restart', 'replace', 'report'],
]);

export function addKubeOptions(program: Command): void {
  const kube = new Option('--kube', 'connect to a cluster in Kubernetes; implied by `kubectl kvorum`');
  program
    .addOption(kube.conflicts('endpoint'))
    .option('--context <NAME>', 'kubeconfig context (default: the current context)')
    .option('-n, --namespace <NAME>', 'Kubernetes namespace (default: that of the context)')
    .option('--cluster <NAME>', 'name of the KvorumCluster, if the namespace has several')
    .hook('preAction', async (_program, command) => {
      const options = command.optsWithGlobals<KubeOptions>();
      const selectionOption = selectionOptions.find((name) => options[name] !== undefined);
      if (options.kube === undefined && selectionOption !== undefined) {
        throw new UsageError(`--${selectionOption} requires --kube`);
      }
      // With `--from`, the CLI reads the backup itself and writes the keys to the workers.
      const needsWorkers = !commandsWithoutWorkers.has(command.name()) || 'from' in options;
      if (options.kube === true && needsWorkers) await discoverCluster(program, options);
    });
}

/**
 * Selects the cluster for a command that uses only the Kubernetes API.
 *
 * @throws UsageError without `--kube`.
 */
export async function selectKubeCluster(command: string, options: KubeOptions): Promise<SelectedCluster> {
  if (options.kube === undefined)
    throw new UsageError(`${command} works only on Kubernetes: run kubectl kvorum ${command}, or add --kube`);
  const { selectCluster } = await import('./kubernetes/cluster-selection.js');
  const cluster = await selectCluster(options, options.timeout);
  printNotice(cluster.description);
  return cluster;
}

/** Discovers the cluster and stores its connection details in the global options. */
async function discoverCluster(program: Command, options: KubeOptions): Promise<void> {
  const startedAt = performance.now();
  try {
    // Imported lazily, because the Kubernetes client is large.
    const { findCluster } = await import('./kubernetes/cluster-discovery.js');
    const cluster = await findCluster(options, options.timeout);
    printNotice(cluster.name);
    program.setOptionValue('kubeCluster', cluster);
  } catch (cause) {
    if (cause instanceof UsageError || cause instanceof KvorumError) throw cause;
    // The error is unexpected, but no request has been sent to Kvorum, so nothing was applied.
    throw new UnavailableError(String(cause), { code: 'no-kubernetes', applied: 'nothing', cause });
  }
  const remainingMs = options.timeout - (performance.now() - startedAt);
  program.setOptionValue('timeout', Math.max(1, Math.ceil(remainingMs)));
}
