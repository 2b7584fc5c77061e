/** The `backup` and `backup-keygen` commands, and the `verify` command for backup targets. */
import { statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Command } from 'commander';
import type { VerifiedBackup } from '../../backup/index.js';
import {
  AccessError,
  InvalidRequestError,
  UnavailableError,
  UnknownOutcomeError,
} from '../../client/src/index.js';
import { createWriteAccessProof } from '../../platform/access/write-access-challenge.js';
import {
  checkNoInlinePrivateKey,
  setDecryptionKeyVariable,
} from '../../platform/configuration/backup-decryption-key-setting.js';
import { formatReadableJson } from '../../platform/http/readable-json.js';
import { withPrivateDirectory } from '../../platform/private-directory.js';
import { runSubprocess } from '../subprocess.js';
import {
  findController,
  isLoopbackUrl,
  type ControllerLookupOptions,
} from '../connection/controller-discovery.js';
import { UsageError, type CommandOutcome } from '../exit-codes.js';
import { printNotice, writeData, writeJson, writeResult } from '../output.js';
import { resolveEndpoints, readToken, type ConnectionOptions } from '../connection/connection-options.js';
import { clearConnectionVariables } from '../connection/connection-variables.js';
import { selectKubeCluster, type KubeOptions } from '../connection/kube-options.js';
import {
  createWaitTimeoutOption,
  sharedHelpTexts,
  type CommandActionFactory,
  type WaitOptions,
} from './command-definition.js';

interface BackupCommandOptions extends ControllerLookupOptions, KubeOptions, WaitOptions {
  to?: string;
}

interface BackupProgress {
  id: string;
  phase: 'Running' | 'Verifying' | 'Completed' | 'Partial' | 'Failed';
  reason: string;
  recoveryPointMs: number | null;
  completedAtMs: number;
  partitions: number;
  partitionsCompleted: number;
  bytes: number;
}

const backupsPath = '/v1/backups';
const pollMs = 500;
const requestTimeoutMs = 5_000;
/**
 * How long the CLI keeps polling an unresponsive controller for the progress of a backup before it gives up,
 * in milliseconds.
 */
const unreachableTimeoutMs = 30_000;
const errorClasses = new Map([
  [401, AccessError],
  [403, AccessError],
  [503, UnavailableError],
]);
const testProgram = path.resolve(import.meta.dirname, '../local/test-restore.js');

async function backup(options: BackupCommandOptions): Promise<CommandOutcome> {
  if (options.kube === true) return backupOnKubernetes(options);
  const controller = await findController(options);
  if (controller === null) {
    printNotice('cannot reach the controller through the workers; retry, or specify --controller');
    return 'notApplied';
  }
  const started = await startBackup(controller, options);
  const completed = await waitForBackup(controller, started);
  const { id, phase, reason, recoveryPointMs, bytes } = completed;
  if (options.output === 'json') await writeJson(completed);
  else if (phase !== 'Failed') await writeData(`${id}\n`);
  if (phase === 'Partial') {
    printNotice(`partial backup, restorable only with --backup: ${reason}`);
    return 'no';
  }
  if (phase !== 'Completed') {
    printNotice(`backup failed: ${reason}`);
    return 'notApplied';
  }
  const recoveryPoint = new Date(recoveryPointMs ?? 0).toISOString();
  printNotice(`backup completed: recovery point ${recoveryPoint}, ${(bytes / 1e6).toFixed(1)} MB`);
  if (options.to !== undefined) printNotice(`to verify it, run: kvorum verify ${options.to}`);
  return 'done';
}

async function backupOnKubernetes(options: BackupCommandOptions): Promise<CommandOutcome> {
  if (options.to !== undefined || options.controller !== undefined)
    throw new UsageError(
      '--to and --controller do not apply on Kubernetes: backups go to cluster.backup.target',
    );
  const cluster = await selectKubeCluster('backup', options);
  const { createBackup } = await import('../kubernetes/operations.js');
  return createBackup(cluster, options);
}

/** Returns the backup target configured with `start --backup-target`, or a null `target` if there is none. */
export function fetchBackupSettings(controller: string): Promise<{ target: string | null }> {
  return requestController(controller + backupsPath);
}

/** Returns the ID of the running cluster, or '' if its controller is unknown or does not respond. */
export async function runningClusterId(options: ControllerLookupOptions): Promise<string> {
  const controller = await findController(options);
  if (controller === null) return '';
  const backups = await requestController<{ clusterId?: string }>(controller + backupsPath).catch(() => null);
  return backups?.clusterId ?? '';
}

/**
 * Asks the controller to start a backup, and returns its initial progress. If `--to` is given, it must be a
 * directory that the CLI and the cluster's processes can all access under the same path.
 */
async function startBackup(controller: string, options: BackupCommandOptions): Promise<BackupProgress> {
  const { to } = options;
  const credentials = credentialsFor(controller, options);
  const start = (body: object) =>
    requestController<BackupProgress>(controller + backupsPath, body, credentials);
  if (to === undefined) return start({});
  if (/^\w+:\/\//.test(to))
    throw new UsageError(
      '--to must be a directory; configure other targets with `kvorum start --backup-target`',
    );
  const directory = path.resolve(to);
  const proof = await createWriteAccessProof(directory).catch((error: unknown) => {
    throw new UsageError(`cannot write to ${directory}: ${(error as Error).message}`, { cause: error });
  });
  return start({ folder: directory, proof: proof.text }).finally(() => proof.remove());
}

/**
 * Returns the `Authorization` header for a request to the controller, or no header if there is no token.
 *
 * @throws UsageError if the workers use TLS and the token would be sent to a remote controller in plaintext.
 */
function credentialsFor(controller: string, options: ConnectionOptions): Record<string, string> {
  const token = readToken(controller);
  if (token === undefined) return {};
  const url = new URL(controller);
  const usesTls = resolveEndpoints(options).some((endpoint) => endpoint.startsWith('https:'));
  if (usesTls && url.protocol === 'http:' && !isLoopbackUrl(url))
    throw new UsageError(
      `refusing to send the token to ${controller} without TLS; run this command on the controller's host`,
    );
  return { Authorization: `Bearer ${token}` };
}

/**
 * Polls the controller until the backup has ended, and returns its final progress.
 *
 * @throws UnknownOutcomeError if the controller stays unreachable, or has restarted and does not know the backup.
 */
async function waitForBackup(controller: string, started: BackupProgress): Promise<BackupProgress> {
  let progress = started;
  let lastResponseAt = performance.now();
  while (progress.completedAtMs === 0) {
    await pause(pollMs);
    try {
      progress = await requestController<BackupProgress>(`${controller}${backupsPath}/${started.id}`);
      lastResponseAt = performance.now();
      printProgress(progress);
    } catch (cause) {
      if (cause instanceof UnavailableError && performance.now() - lastResponseAt <= unreachableTimeoutMs)
        continue;
      const message = `backup ${started.id} may not have completed; run the command again. ${(cause as Error).message}`;
      throw new UnknownOutcomeError(message, { code: 'no-backup-result', applied: 'unknown', cause });
    }
  }
  return progress;
}

function printProgress({ phase, partitionsCompleted, partitions }: BackupProgress): void {
  if (!process.stderr.isTTY) return;
  const text =
    phase === 'Running' ? `${partitionsCompleted} of ${partitions} partitions` : phase.toLowerCase();
  const lineEnd = phase === 'Running' || phase === 'Verifying' ? '' : '\n';
  process.stderr.write(`\r\u001b[Kkvorum: ${text}${lineEnd}`);
}

async function requestController<Answer>(url: string, body?: object, credentials = {}): Promise<Answer> {
  const headers = { 'Content-Type': 'application/json', ...credentials };
  const post = body === undefined ? {} : { method: 'POST', headers, body: JSON.stringify(body) };
  let response: Response;
  let parsed: unknown;
  try {
    const signal = AbortSignal.timeout(requestTimeoutMs);
    response = await fetch(url, { ...post, signal, redirect: 'manual' });
    parsed = JSON.parse(await response.text());
  } catch (cause) {
    const message = `Cannot reach the controller at ${url}; specify its URL with --controller`;
    throw new UnavailableError(message, { code: 'no-response', applied: 'nothing', cause });
  }
  if (response.ok) return parsed as Answer;
  const { code = 'unexpected-response', detail = 'The response is not from a Kvorum controller.' } =
    parsed as Record<string, string>;
  const errorClass = errorClasses.get(response.status) ?? InvalidRequestError;
  throw new errorClass(`${detail} (${response.status} ${code}, at ${url})`, { code, applied: 'nothing' });
}

/** Returns whether `name` is a backup target (an S3 URL or a directory) rather than an export file. */
export function isBackupTarget(name: string): boolean {
  return name.startsWith('s3://') || (statSync(name, { throwIfNoEntry: false })?.isDirectory() ?? false);
}

export interface VerifyBackupOptions extends ConnectionOptions {
  all?: true;
  restore?: true;
  sourceCluster?: string;
  backup?: string;
  /** Recovery target time, in Unix milliseconds. */
  at?: number;
  backupIdentity?: string;
}

/**
 * Passes the backup decryption key file given with `--backup-identity` to the backup code, through an
 * environment variable.
 *
 * @throws UsageError if the command line contains a private key instead of a file path, because other users
 *   of the host could see the key.
 */
export function configureDecryptionKey(backupIdentity = ''): void {
  const problem = checkNoInlinePrivateKey();
  if (problem !== '') throw new UsageError(problem);
  setDecryptionKeyVariable(backupIdentity);
}

export async function verifyBackups(
  location: string,
  options: VerifyBackupOptions,
): Promise<CommandOutcome | number> {
  const backupModule = await import('../../backup/index.js');
  configureDecryptionKey(options.backupIdentity);
  const target = await backupModule.openTargetAtLocation(location).catch((error: unknown) => {
    if (!(error instanceof backupModule.InvalidTargetError)) throw error;
    throw new UsageError(error.message, { cause: error });
  });
  if (options.restore === true && options.all !== true) return runTestRestore(location, options);
  const { sourceCluster: store = '', backup = '', at, all = false, output } = options;
  const onVerified = (verified: VerifiedBackup) =>
    process.stdout.write(
      output === 'json' ? formatReadableJson(verified) : `${describeVerified(verified)}\n`,
    );
  const selection = { store, backup, all, ...(at === undefined ? {} : { at }) };
  const { problems, warnings, ranges, unchecked } = await withPrivateDirectory(
    tmpdir(),
    'kvorum-verify-',
    (workDirectory) => backupModule.verifyTarget(target, { ...selection, workDirectory, onVerified }),
  );
  for (const warning of warnings) printNotice(`warning: ${warning}`);
  for (const window of ranges)
    printNotice(
      `verified recovery points of cluster ${window.store}: ${backupModule.formatRecoveryWindows(window.ranges, backupModule.formatTimestamp)}`,
    );
  if (unchecked > 0)
    printNotice(`other backups not checked: ${unchecked}. Use --all to verify every recovery point.`);
  for (const problem of problems) printNotice(`verification failed: ${problem}`);
  if (problems.length > 0) return 'no';
  return options.restore === true ? runTestRestore(location, options) : 'done';
}

function describeVerified(verified: VerifiedBackup): string {
  const { id, outcome, at, hasLog, keys, bytes, partitions, missingPartitions } = verified;
  const size = `${partitions} partitions, ${(bytes / 1e6).toFixed(1)} MB`;
  const encryptedNote = '; all hashes match, but decryption was not tested because no private key was given';
  const contents = keys === null ? size + encryptedNote : `${keys} keys in ${size}`;
  if (outcome === 'good')
    return `${id} is valid${hasLog ? ', including the log archive' : ''}: recovery point ${at ?? ''}, ${contents}`;
  const missing =
    missingPartitions.length === 0 ? '' : `; partitions missing: ${missingPartitions.join(' ')}`;
  return `${id} is partial, with no consistent recovery point: ${contents}${missing}`;
}

/** Restores the selected recovery point into a temporary cluster, and returns the exit code of the test. */
async function runTestRestore(location: string, options: VerifyBackupOptions): Promise<number> {
  const { sourceCluster, backup, at, output } = options;
  const time = at === undefined ? undefined : new Date(at).toISOString();
  const selection = Object.entries({ from: location, 'source-cluster': sourceCluster, backup, at: time })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `--${name}=${value}`);
  const command = [process.execPath, testProgram, ...selection, ...(output === 'json' ? ['--json'] : [])];
  clearConnectionVariables();
  return (await runSubprocess(command, { environment: {} })).code;
}

/** Registers `backup`. */
export function addBackupCommand(program: Command, action: CommandActionFactory): void {
  program
    .command('backup')
    .description('create a consistent full backup of the cluster')
    .option('--to <DIR>', "directory on the cluster's host (default: the cluster's --backup-target)")
    .option('--controller <URL>', sharedHelpTexts.controller)
    .optionsGroup('Options on Kubernetes:')
    .option(
      '--wait',
      'wait until the KvorumBackup has finished; outside Kubernetes, the command always waits',
    )
    .addOption(createWaitTimeoutOption())
    .action(action('write', backup));
}

/** Prints a new key pair in the file format of `age-keygen`. Does not contact a cluster. */
async function printNewKeyPair(options: ConnectionOptions): Promise<CommandOutcome> {
  const { generateAgeKeyPair } = await import('../../platform/age-encryption.js');
  const pair = await generateAgeKeyPair();
  await writeResult(options, pair, `# public key: ${pair.recipient}\n${pair.identity}\n`);
  const advice = 'store the private key outside the cluster, and encrypt backups to this public key';
  if (options.output !== 'json') printNotice(`${advice}: ${pair.recipient}`);
  return 'done';
}

/** Registers `backup-keygen`. */
export function addBackupKeygenCommand(program: Command, action: CommandActionFactory): void {
  program
    .command('backup-keygen')
    .description('generate an age key pair for backup encryption')
    .action(action('read', printNewKeyPair));
}
