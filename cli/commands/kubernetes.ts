/**
 * The commands `connect`, `restart`, `replace` and `report`, which work only on Kubernetes. Their
 * implementations in `cli/kubernetes` are imported lazily, because the Kubernetes client is large.
 */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { namespacePlaceholder, validateKeyPattern } from '../../platform/access/key-pattern.js';
import { selectKubeCluster, type KubeOptions } from '../connection/kube-options.js';
import type { CommandOutcome } from '../exit-codes.js';
import type { Application, ConnectOptions } from '../kubernetes/connect.js';
import type { ReportOptions } from '../kubernetes/report.js';
import {
  createIntegerParser,
  createWaitTimeoutOption,
  type CommandActionFactory,
  type WaitOptions,
} from './command-definition.js';

const label = '[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?';
const applicationPattern = new RegExp(`^(${label})/(${label}(?:\\.${label})?)$`);

function parseApplication(text: string): Application {
  const [, namespace, serviceAccount] = applicationPattern.exec(text) ?? [];
  if (namespace !== undefined && serviceAccount !== undefined) return { namespace, serviceAccount };
  throw new InvalidArgumentError('Expected a namespace and a ServiceAccount, such as shop/cart.');
}

function collectPrefix(prefix: string, previous: string[] = []): string[] {
  if (prefix.includes('*') || prefix.includes(namespacePlaceholder))
    throw new InvalidArgumentError(`It must be a literal prefix, without * or ${namespacePlaceholder}.`);
  const problem = validateKeyPattern(`${prefix}*`);
  if (problem !== '') throw new InvalidArgumentError(`It ${problem}.`);
  return [...previous, prefix];
}

async function connect(
  application: Application,
  options: KubeOptions & ConnectOptions,
): Promise<CommandOutcome> {
  const cluster = await selectKubeCluster('connect', options);
  const { printApplicationManifest } = await import('../kubernetes/connect.js');
  return printApplicationManifest(cluster, application, options);
}

async function restart(options: KubeOptions & WaitOptions): Promise<CommandOutcome> {
  const cluster = await selectKubeCluster('restart', options);
  const { restartWorkers } = await import('../kubernetes/operations.js');
  return restartWorkers(cluster, options);
}

async function replace(worker: string, options: KubeOptions & WaitOptions): Promise<CommandOutcome> {
  const cluster = await selectKubeCluster('replace', options);
  const { replaceWorker } = await import('../kubernetes/operations.js');
  return replaceWorker(cluster, worker, options);
}

async function report(options: KubeOptions & ReportOptions): Promise<CommandOutcome> {
  const cluster = await selectKubeCluster('report', options);
  const { printReport } = await import('../kubernetes/report.js');
  return printReport(cluster, options);
}

/** Registers `connect`, `restart`, `replace` and `report`. */
export function addKubernetesCommands(program: Command, action: CommandActionFactory): void {
  const prefixHelp = "key prefix to grant, such as carts/, or '' for all keys; can be repeated";
  program
    .command('connect')
    .description('print a manifest that gives an application access, a token and the CA certificate')
    .argument(
      '<NAMESPACE/SERVICEACCOUNT>',
      'identity of the application, such as shop/cart',
      parseApplication,
    )
    .addOption(new Option('--prefix <PREFIX>', prefixHelp).argParser(collectPrefix).makeOptionMandatory())
    .option('--read-only', 'grant only read access (default: read, write and delete)')
    .action(action('read', connect));
  program
    .command('restart')
    .description('restart the workers one at a time')
    .option('--wait', 'wait until all workers have restarted and are in sync')
    .addOption(createWaitTimeoutOption())
    .action(action('write', restart));
  program
    .command('replace')
    .description("copy a worker's replicas to other workers, then give it a new pod and an empty volume")
    .argument('<WORKER>', 'name of the worker, such as kv-worker-2')
    .option('--wait', 'wait until the worker has been replaced and the cluster is ready')
    .addOption(createWaitTimeoutOption())
    .action(action('write', replace));
  program
    .command('report')
    .description('print the resources, events and logs of a cluster, without Secrets and credentials')
    .option('--tail <N>', 'log lines per container', createIntegerParser(1_000_000), 2_000)
    .action(action('read', report));
}
