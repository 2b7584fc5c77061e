/**
 * The `--kube` option and the options that select a cluster in Kubernetes. `kubectl kvorum` implies `--kube`.
 * Without it, a command never falls back from a local cluster to Kubernetes.
 */
import { Option, type Command } from 'commander';
import { KvorumError, UnavailableError } from '../../client/src/index.js';
import { completionCommandName } from '../commands/completion.js';
import { UsageError } from '../exit-codes.js';
import type { ClusterSelectionOptions } from './kubernetes/cluster-discovery.js';
import { printNotice } from '../output.js';
import type { ConnectionOptions } from './connection-options.js';

interface KubeOptions extends ClusterSelectionOptions, ConnectionOptions {
  kube?: true;
}

const selectionOptions = ['context', 'namespace', 'cluster'] as const;
/** Commands that skip cluster discovery. */
const localCommands = new Set(['start', 'unquarantine', 'restore', 'completion', completionCommandName]);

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
      if (options.kube === undefined || localCommands.has(command.name())) return;
      await discoverCluster(program, options);
    });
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
