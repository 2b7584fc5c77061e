/**
 * Entry point of `kvorum verify --restore` and of the test restore Job on Kubernetes. It runs a regular
 * restore into a temporary single-worker cluster, compares the keys with the backup, checks a write and a
 * read, and deletes the cluster.
 *
 * Exits with 0 if the backup can be restored, 1 if it cannot, 3 if the test could not be run, and 130 if it was
 * interrupted.
 *
 * Do not move or rename this file. The operator writes its path into the Job, whose image may be from a
 * different release than the operator.
 */
import { once } from 'node:events';
import { spawn, type ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  BackupCatalog,
  copyRecoveryPoint,
  CorruptBackupError,
  KeyReaderError,
  BackupKeyBatchReader,
  openSerializedTarget,
  openTarget,
  BackupSelectionError,
  type RestoredRowBatch,
  type BackupKeyReadRequest,
} from '../../backup/index.js';
import { maxSizeLimitFlags } from '../../platform/configuration/limit-settings.js';
import { booleanSetting, stringSetting } from '../../platform/configuration/setting.js';
import { formatReadableJson } from '../../platform/http/readable-json.js';
import { createPrivateDirectory } from '../../platform/private-directory.js';
import { readSettings } from '../../platform/process-lifecycle.js';
import { fetchClusterStatus } from './status-client.js';
import { peerPortOffset } from './config.js';
import { stopOnInterrupt } from './interrupts.js';
import { parseStartupError, childEnvironment } from './managed-process.js';
import { restoreSettings } from './restore-settings.js';
import { findFreeBasePort } from './port-check.js';
import type { ImportResult } from '../../client/src/index.js';

const exitCodes = { good: 0, bad: 1, untried: 3, interrupted: 130 } as const;

/**
 * The backup is invalid, or this release cannot restore it. Thrown only on evidence about the data: a failure of
 * a process or of a request means that the test could not be run.
 */
class RestoreTestError extends Error {
  override readonly name = 'RestoreTestError';
}

const settings = {
  from: restoreSettings.from,
  backup: restoreSettings.backup,
  sourceCluster: restoreSettings.sourceCluster,
  at: restoreSettings.at,
  scratch: stringSetting({
    description: 'directory in which the temporary cluster is created; its data is deleted afterwards',
    default: tmpdir(),
    placeholder: 'DIR',
  }),
  json: booleanSetting({ description: 'print the result to stdout as JSON', default: false }),
  report: stringSetting({
    description: 'write the result to this file as JSON',
    default: '',
    placeholder: 'FILE',
  }),
};
const program = {
  name: 'kvorum-test-restore',
  description: 'Verifies a backup by restoring it into a temporary cluster.',
};
/**
 * Environment variables for the temporary cluster. All `KVORUM_*` variables except the backup secrets are
 * removed, so that the cluster does not inherit settings that make it take backups or require authentication.
 */
const environment = childEnvironment('worker');
const host = '127.0.0.1';
const pollMs = 250;
const startTimeoutMs = 300_000;
const requestTimeoutMs = 60_000;
const maxOutputLength = 2_000;

const { values, warnings } = readSettings(program, settings, ({ from }) =>
  from === '' ? ['--from is required: specify the backup target'] : [],
);
for (const warning of warnings) process.stderr.write(`kvorum: ${warning}\n`);
const scratchDirectory = createPrivateDirectory(values.scratch, 'kvorum-test-', []);
const dataDir = path.join(scratchDirectory, 'store');
let child: ChildProcess | null = null;
let ending: Promise<never> | undefined;
stopOnInterrupt(() => void end(exitCodes.interrupted));

let { backup } = values;
try {
  const startedAt = performance.now();
  const atMs = values.at === '' ? null : Date.parse(values.at);
  const selection = { store: values.sourceCluster, backup: values.backup, atMs };
  const isCopied = values.from.startsWith('{');
  const location = isCopied ? await copyToScratch(selection) : values.from;
  // A copy contains only the selected point. Its latest point is therefore the right one.
  const point = isCopied && atMs !== null ? { ...selection, backup: '', atMs: null } : selection;
  const workDirectory = path.join(scratchDirectory, 'keys');
  const task = {
    ...point,
    target: location,
    isFullRestore: true,
    prefix: '',
    skipPartitions: 0,
    workDirectory,
  };
  const source = await BackupKeyBatchReader.open(task, () => Date.now());
  const { found } = source;
  backup = found.id;
  const keys = await tryRestore(location, source);
  const seconds = Math.round((performance.now() - startedAt) / 1_000);
  const instant = found.instantMs === null ? null : new Date(found.instantMs).toISOString();
  printResult({ backup: found.id, instant, keys, seconds, reason: '' });
  await end(exitCodes.good);
} catch (error) {
  // After an interrupt, the process exits here without reporting the errors that the interrupt has caused.
  await ending;
  printResult({ backup, instant: null, keys: 0, seconds: 0, reason: (error as Error).message });
  await end(isBackupAtFault(error) ? exitCodes.bad : exitCodes.untried);
}

/** Returns whether an error shows that the backup cannot be restored, as opposed to a failure of the test. */
function isBackupAtFault(error: unknown): boolean {
  if (error instanceof KeyReaderError) return !error.isTransient;
  return [RestoreTestError, CorruptBackupError, BackupSelectionError].some((kind) => error instanceof kind);
}

/**
 * Copies the backup to be tested from a Kubernetes volume to a temporary directory, and returns that
 * directory's path. The copy is needed because the restore cannot read the volume directly.
 */
async function copyToScratch(
  point: Pick<BackupKeyReadRequest, 'store' | 'backup' | 'atMs'>,
): Promise<string> {
  const { store, backup, atMs } = point;
  const location = path.join(scratchDirectory, 'copied');
  const catalog = await BackupCatalog.open(await openSerializedTarget(values.from));
  const selection = { store, backup, ...(atMs === null ? {} : { at: atMs }) };
  await copyRecoveryPoint(catalog, selection, await openTarget({ folder: location }));
  return location;
}

/**
 * Restores a backup into a temporary cluster, and checks that the cluster's keys match the backup. Returns
 * the number of keys checked.
 *
 * @param from - The location that contains the backup.
 * @param source - Reader for the backup's keys.
 */
async function tryRestore(from: string, source: BackupKeyBatchReader): Promise<number> {
  const { directory: backup, hasLog, instantMs } = source.found;
  // Pinned, because a running cluster keeps adding recovery points.
  const at = hasLog ? ['--at', new Date(instantMs ?? 0).toISOString()] : [];
  const chosen = ['--from', from, '--backup', backup, ...at];
  const restoring = run('restore.js', [...chosen, '--data-dir', dataDir, '--workers', '1']);
  const { exit, reason, stderr } = await restoring.ended;
  if (exit !== 0 && reason !== '') throw new RestoreTestError(reason);
  if (exit !== 0) throw new Error(stderr.trim() || `the restore ended with ${exit}`);
  const port = await findFreeBasePort(host, (first) =>
    [first, first + 1, first + 1 + peerPortOffset].map((one) => ({ port: one, purpose: 'the test' })),
  );
  const shape = ['--data-dir', dataDir, '--workers', '1', '--port', String(port)];
  // The comparison sends every value, and a backup does not record the limits of its cluster.
  const started = run('main.js', [...shape, ...maxSizeLimitFlags]);
  const deadline = performance.now() + startTimeoutMs;
  while ((await fetchClusterStatus(`http://${host}:${port}`))?.isAvailable !== true) {
    if (started.hasExited() || performance.now() > deadline)
      throw new Error('The restored cluster failed to start.');
    await pause(pollMs);
  }
  const url = `http://${host}:${port + 1}`;
  let keys = 0;
  for await (const chunk of source.batches()) keys += await compare(url, chunk);
  await checkWriteAndRead(url);
  return keys;
}

/**
 * Checks that a batch of keys from the backup has the same values in the restored cluster, and returns the
 * number of keys checked. Keys with a TTL are skipped, because they may have expired.
 */
async function compare(url: string, { rows }: RestoredRowBatch): Promise<number> {
  const permanent = rows.filter((row) => row.ttl === undefined);
  if (permanent.length === 0) return 0;
  const body = permanent.map((row) => `${JSON.stringify(row)}\n`).join('');
  const target = `${url}/v1/import?partial=true&onConflict=skip&dryRun=true`;
  const { unchanged, sampleKeys } = JSON.parse(await sendRequest(target, 'POST', body)) as ImportResult;
  if (unchanged === permanent.length) return unchanged;
  const wrong = [...sampleKeys.created, ...sampleKeys.skipped].map((key) => JSON.stringify(key));
  throw new RestoreTestError(`Keys are missing or different after the restore, such as ${wrong.join(', ')}.`);
}

async function checkWriteAndRead(url: string): Promise<void> {
  const key = `${url}/v1/kv/kvorum-test-${process.pid}`;
  await sendRequest(key, 'PUT', 'written');
  const found = await sendRequest(key, 'GET');
  if (found !== 'written')
    throw new RestoreTestError('The restored cluster did not return a value that was just written.');
  await sendRequest(key, 'DELETE');
}

async function sendRequest(url: string, method: string, body?: string): Promise<string> {
  const signal = AbortSignal.timeout(requestTimeoutMs);
  const response = await fetch(url, { method, signal, ...(body === undefined ? {} : { body }) });
  const text = await response.text();
  const { ok, status } = response;
  if (ok) return text;
  throw new Error(`A ${method} request to the restored cluster failed with status ${status}.`);
}

/** Spawns a script, resolved relative to this module, and captures the reason if it fails. */
function run(name: string, options: readonly string[]) {
  const started = spawn(process.execPath, [path.resolve(import.meta.dirname, name), ...options], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    env: environment,
  });
  child = started;
  let reason = '';
  let stderr = '';
  started.on('message', (message) => (reason = parseStartupError(message)));
  started.stderr?.on('data', (chunk: Buffer) => {
    stderr = (stderr + chunk.toString()).slice(-maxOutputLength);
  });
  const ended = new Promise<{ exit: number | string; reason: string; stderr: string }>((resolve) => {
    started.once('close', (code, signal) => resolve({ exit: code ?? String(signal), reason, stderr }));
  });
  return { ended, hasExited: () => started.exitCode !== null || started.signalCode !== null };
}

interface TestResult {
  backup: string;
  instant: string | null;
  keys: number;
  seconds: number;
  reason: string;
}

function printResult(result: TestResult): void {
  const { backup, instant, keys, seconds, reason } = result;
  if (values.report !== '') writeFileSync(values.report, JSON.stringify(result));
  if (values.json) process.stdout.write(formatReadableJson(result));
  else if (reason !== '') process.stderr.write(`kvorum: test restore failed: ${reason}\n`);
  else
    process.stdout.write(
      `${backup} can be restored: recovery point ${instant ?? 'none (partial backup)'}, ${keys} keys compared, in ${seconds} s\n`,
    );
}

/** Stops the temporary cluster and exits. The first call determines the exit code. */
function end(code: number): Promise<never> {
  return (ending ??= stopAndExit(code));
}

async function stopAndExit(code: number): Promise<never> {
  if (child?.exitCode === null && child.signalCode === null) {
    child.kill('SIGTERM');
    await once(child, 'close');
  }
  process.exit(code);
}
