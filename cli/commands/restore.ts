/**
 * The `restore PREFIX` command, which restores keys from a backup into a running cluster through the client
 * API. Keys that have already been restored are skipped, so an interrupted restore can be resumed by running
 * the command again. On Kubernetes, the operator performs the restore unless `--from` is given.
 */
import { tmpdir } from 'node:os';
import { Option, type Command } from 'commander';
import type { KeyRestoreTotals } from '../../backup/index.js';
import { importKeys, KvorumError, UnavailableError, UnknownOutcomeError } from '../../client/src/index.js';
import { createPrivateDirectory } from '../../platform/private-directory.js';
import { formatRestoreSummary } from '../../platform/restore-summary.js';
import { runningClusterId, fetchBackupSettings, configureDecryptionKey } from './backup.js';
import { findController, isLoopbackUrl } from '../connection/controller-discovery.js';
import { UsageError, type CommandOutcome } from '../exit-codes.js';
import { printNotice, writeJson } from '../output.js';
import { bulkRequestTimeoutMs, createClient } from '../connection/connection-options.js';
import { validateArgumentText } from '../value-input.js';
import { selectKubeCluster, type KubeOptions } from '../connection/kube-options.js';
import {
  createWaitTimeoutOption,
  parseTimestamp,
  sharedHelpTexts,
  type CommandActionFactory,
  type WaitOptions,
} from './command-definition.js';

interface RestoreKeysOptions extends KubeOptions, WaitOptions {
  from?: string;
  /** Recovery target time, in Unix milliseconds. */
  at?: number;
  backup?: string;
  sourceCluster?: string;
  onConflict: 'skip' | 'overwrite';
  backupIdentity?: string;
  dryRun?: true;
}

function restore(prefix: string | undefined, options: RestoreKeysOptions): Promise<CommandOutcome> {
  const wholeCluster =
    options.kube === true ? 'install the chart with cluster.restore' : 'run `kvorum restore-cluster`';
  if (prefix === undefined)
    throw new UsageError(
      `specify a key prefix, such as users/ or '' for all keys, or ${wholeCluster} to restore into a new cluster`,
    );
  if (options.kube === true && options.from === undefined) return restoreOnKubernetes(prefix, options);
  if (options.wait === false)
    throw new UsageError('--no-wait requires --kube, and cannot be used with --from');
  return restoreKeys(prefix, options);
}

/** Creates a KvorumRestore. */
async function restoreOnKubernetes(prefix: string, options: RestoreKeysOptions): Promise<CommandOutcome> {
  const { at, backup: backupID, sourceCluster, onConflict, dryRun, wait = true } = options;
  if (options.backupIdentity !== undefined)
    throw new UsageError(
      '--backup-identity requires --from; the operator uses the Secret CLUSTER-backup-identity',
    );
  const spec = {
    ...{ prefix: validateArgumentText(prefix), backupID, sourceCluster, onConflict, dryRun },
    targetTime: at === undefined ? undefined : new Date(at).toISOString(),
  };
  const cluster = await selectKubeCluster('restore', options);
  const { createRestore } = await import('../kubernetes/operations.js');
  return createRestore(cluster, spec, { ...options, wait });
}

async function restoreKeys(prefix: string, options: RestoreKeysOptions): Promise<CommandOutcome> {
  const backupModule = await import('../../backup/index.js');
  configureDecryptionKey(options.backupIdentity);
  const from = options.from ?? (await findBackupTarget(options));
  const { at: atMs = null, backup = '', sourceCluster: store = '', onConflict, dryRun, output } = options;
  const destination = createClient(options);
  const defaultStore = store === '' ? await runningClusterId(options) : '';
  const selection = { target: from, store, defaultStore, backup, atMs, prefix: validateArgumentText(prefix) };
  const workDirectory = createPrivateDirectory(tmpdir(), 'kvorum-keys-');
  const task = { ...selection, skipPartitions: 0, verifyFirst: true, workDirectory };
  let written = 0;
  try {
    const source = await backupModule.BackupKeyBatchReader.open(task, () => Date.now());
    const { id, clusterId, instantMs, partitions } = source.found;
    const instant = instantMs === null ? null : new Date(instantMs).toISOString();
    const timeoutMs = await bulkRequestTimeoutMs(options);
    const point = instant === null ? 'no consistent recovery point' : `recovery point ${instant}`;
    printNotice(`restoring from backup ${id}: ${point} (cluster ${clusterId})`);
    const totals = await backupModule.restoreKeys(source.batches(), {
      write(rows) {
        const lines = rows.map((row) => `${JSON.stringify(row)}\n`);
        return importKeys(destination, lines, { partial: true, onConflict, dryRun, timeoutMs });
      },
      onProgress({ counts }, done) {
        if (dryRun !== true) written = counts.created + counts.replaced;
        showProgress(done, partitions);
      },
    });
    if (output === 'json') await writeJson({ backup: id, instant, ...toJson(totals) });
    return printSummary(totals, task.prefix, options);
  } catch (error) {
    if (error instanceof KvorumError && written > 0)
      throw interruptedRestoreError(error, error.code, written);
    if (!(error instanceof backupModule.KeyReaderError)) throw error;
    if (written > 0) throw interruptedRestoreError(error, 'archive-unreadable', written);
    printNotice(error.message);
    return 'notApplied';
  }
}

/**
 * Returns the backup location that is configured in the cluster's controller, for use when `--from` is not
 * given.
 *
 * @throws UsageError if no location is found, or if it is a directory and the controller runs on another
 *   host.
 * @throws UnavailableError if the controller does not respond.
 */
async function findBackupTarget(options: RestoreKeysOptions): Promise<string> {
  const controller = await findController(options);
  const settings = controller === null ? null : await fetchBackupSettings(controller).catch(() => null);
  if (controller === null || settings === null) {
    const message = 'cannot reach the controller to find the backup target; retry, or specify --from';
    throw new UnavailableError(message, { code: 'no-response', applied: 'nothing' });
  }
  const { target } = settings;
  if (target !== null && (isLoopbackUrl(new URL(controller)) || target.startsWith('s3://'))) return target;
  throw new UsageError('specify the backup target with --from DIR or --from s3://BUCKET/PREFIX');
}

/**
 * Converts the key counts of a restore to JSON output, with the same field names as the output of `import`.
 */
function toJson({ counts, samples }: KeyRestoreTotals): object {
  const { created, replaced, equal: unchanged, kept: skipped } = counts;
  return { created, replaced, unchanged, skipped, expired: counts.ended, sampleKeys: samples };
}

/** Returns the error for a restore that failed after it had written keys. */
function interruptedRestoreError(cause: Error, code: string, written: number): Error {
  const message = `${written} keys were restored; run the same command to resume after fixing this error in the next batch: ${cause.message}`;
  return new UnknownOutcomeError(message, { code, applied: 'unknown', cause });
}

function printSummary(totals: KeyRestoreTotals, prefix: string, options: RestoreKeysOptions): CommandOutcome {
  const { counts, samples } = totals;
  const { dryRun = false, onConflict } = options;
  const changed = [...samples.created, ...samples.replaced];
  const texts = formatRestoreSummary(counts, { changed, kept: samples.skipped }, dryRun);
  for (const text of texts) printNotice(text);
  if (counts.kept > 0 && onConflict === 'skip')
    printNotice('use --on-conflict overwrite to replace them with the values from the backup');
  if (texts.length > 0) return 'done';
  printNotice(
    `the backup has no keys with the prefix ${JSON.stringify(prefix)}; use --at to select an earlier time`,
  );
  return 'no';
}

function showProgress(done: number, partitions: number): void {
  if (!process.stderr.isTTY) return;
  const isComplete = done === partitions;
  process.stderr.write(`\r\u001b[K${isComplete ? '' : `kvorum: ${done} of ${partitions} partitions`}`);
}

const clusterRestoreHint =
  'To restore a backup into a new local cluster, run: kvorum restore-cluster --from TARGET --data-dir DIR';

/** Registers `restore`. */
export function addRestoreCommand(program: Command, action: CommandActionFactory): void {
  const atHelp = 'point in time to restore, such as 2026-12-18T02:45Z (default: the latest backup)';
  program
    .command('restore')
    .description('restore keys from a backup into a running cluster')
    .argument('[PREFIX]', "prefix of the keys to restore; '' for all keys")
    .option(
      '--from <TARGET>',
      "backup target: a directory or s3://BUCKET/PREFIX (default: the cluster's backup target)",
    )
    .option('--dry-run', 'report the changes without applying them')
    .addOption(
      new Option('--on-conflict <ACTION>', 'action for keys that exist with a different value')
        .choices(['skip', 'overwrite'])
        .default('skip'),
    )
    .option('--at <TIMESTAMP>', atHelp, parseTimestamp)
    .option('--backup <NAME>', 'backup to restore from, such as 2026-12-18T03-17-02Z')
    .option('--source-cluster <ID>', sharedHelpTexts.sourceCluster)
    .option('--backup-identity <FILE>', sharedHelpTexts.backupIdentity)
    .optionsGroup('Options on Kubernetes:')
    .option('--wait', 'wait until the KvorumRestore has finished (default)')
    .option('--no-wait', 'exit after creating the KvorumRestore')
    .addOption(createWaitTimeoutOption())
    .addOption(new Option('--data-dir [DIR]').hideHelp())
    .on('option:data-dir', () => {
      throw new UsageError(
        `restore does not accept --data-dir, and nothing was restored. ${clusterRestoreHint}`,
      );
    })
    .addHelpText('after', `\n${clusterRestoreHint}`)
    .action(action('write', restore));
}
