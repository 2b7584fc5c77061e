/**
 * Entry point of `kvorum verify --restore` and of the test restore Job on Kubernetes. It runs a regular
 * restore into a temporary single-worker cluster, compares the keys with the backup, checks a write and a
 * read, and deletes the cluster.
 *
 * Exits with 0 if the backup can be restored, 1 if it cannot, and 3 if the test could not be run.
 *
 * Do not move or rename this file. The operator writes its path into the Job, whose image may be from a
 * different release than the operator.
 */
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
  KeySource,
  openSerializedTarget,
  openTarget,
  BackupSelectionError,
  type KeyBatch,
  type KeyReaderTask,
} from '../../backup/index.js';
import { largestValueOptions } from '../../platform/configuration/limit-settings.js';
import { booleanSetting, stringSetting } from '../../platform/configuration/setting.js';
import { formatReadableJson } from '../../platform/http/readable-json.js';
import { createPrivateDirectory } from '../../platform/private-directory.js';
import { readSettings, stopOnHangUp } from '../../platform/process-lifecycle.js';
import { fetchClusterStatus } from './status-client.js';
import { peerPortOffset } from './config.js';
import { restoreSettings } from './restore-settings.js';
import { findFreeBasePort } from './free-ports.js';

const exitCodes = { good: 0, bad: 1, untried: 3 } as const;

/** The backup is invalid, or this release cannot restore it. */
class NotRestored extends Error {
  override readonly name = 'NotRestored';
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
 * The environment without `KVORUM_*` settings, except for the backup secrets. They are meant for other
 * clusters: the temporary one must not take backups or require authentication.
 */
const environment = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^KVORUM_(?!BACKUP_(CREDENTIALS|IDENTITY)$)/.test(name)),
);
const host = '127.0.0.1';
const pollMs = 250;
const askMs = 60_000;
const linesKept = 2_000;

const { values } = readSettings(program, settings, ({ from }) =>
  from === '' ? ['--from must say where the backups are'] : [],
);
const folder = createPrivateDirectory(values.scratch, 'kvorum-test-', []);
const dataDir = path.join(folder, 'store');
let child: ChildProcess | null = null;
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => void end(exitCodes.untried));
stopOnHangUp(() => void end(exitCodes.untried));

let { backup } = values;
try {
  const begunAt = performance.now();
  const wanted = {
    store: values.sourceCluster,
    backup: values.backup,
    atMs: values.at === '' ? null : Date.parse(values.at),
  };
  const isCopied = values.from.startsWith('{');
  const place = isCopied ? await copied(wanted) : values.from;
  const task = {
    // A copy contains only the selected point. Its latest point is therefore the right one.
    ...(isCopied ? { ...wanted, backup: wanted.atMs === null ? wanted.backup : '', atMs: null } : wanted),
    ...{
      target: place,
      isFullRestore: true,
      prefix: '',
      skipPartitions: 0,
      workDirectory: path.join(folder, 'keys'),
    },
  };
  const source = await KeySource.open(task, () => Date.now());
  const { found } = source;
  backup = found.id;
  const keys = await tryRestore(place, source);
  const seconds = Math.round((performance.now() - begunAt) / 1_000);
  const instant = found.instantMs === null ? null : new Date(found.instantMs).toISOString();
  tell({ backup: found.id, instant, keys, seconds, reason: '' });
  await end(exitCodes.good);
} catch (error) {
  tell({ backup, instant: null, keys: 0, seconds: 0, reason: (error as Error).message });
  await end(isBackupAtFault(error) ? exitCodes.bad : exitCodes.untried);
}

/** Returns whether an error shows that the backup cannot be restored, as opposed to a failure of the test. */
function isBackupAtFault(error: unknown): boolean {
  if (error instanceof KeyReaderError) return !error.isTransient;
  return [NotRestored, CorruptBackupError, BackupSelectionError].some((kind) => error instanceof kind);
}

/**
 * Copies the recovery point out of a Kubernetes volume, which the restore cannot read. Returns the
 * directory.
 */
async function copied({
  store,
  backup,
  atMs,
}: Pick<KeyReaderTask, 'store' | 'backup' | 'atMs'>): Promise<string> {
  const place = path.join(folder, 'copied');
  const catalog = await BackupCatalog.open(await openSerializedTarget(values.from));
  const wanted = { store, backup, ...(atMs === null ? {} : { at: atMs }) };
  await copyRecoveryPoint(catalog, wanted, await openTarget({ folder: place }));
  return place;
}

/** Restores the point that `source` has opened, and returns the number of keys that were compared. */
async function tryRestore(from: string, source: KeySource): Promise<number> {
  const { directory: backup, hasLog, instantMs } = source.found;
  // Pinned, because a running cluster keeps adding recovery points.
  const at = hasLog ? ['--at', new Date(instantMs ?? 0).toISOString()] : [];
  const chosen = ['--from', from, '--backup', backup, ...at];
  const restoring = run('restore.js', [...chosen, '--data-dir', dataDir, '--workers', '1']);
  const { code, said } = await restoring.ended;
  if (code !== 0) throw new NotRestored(restoreError(said) ?? `the restore exited with code ${code}`);
  const port = await findFreeBasePort(host, (first) =>
    [first, first + 1, first + 1 + peerPortOffset].map((one) => ({ port: one, use: 'the test' })),
  );
  const shape = ['--data-dir', dataDir, '--workers', '1', '--port', String(port)];
  // The comparison sends every value, and a backup does not record the limits of its cluster.
  const started = run('main.js', [...shape, ...largestValueOptions]);
  while ((await fetchClusterStatus(`http://${host}:${port}`))?.isUsable !== true) {
    if (started.isOver()) throw new NotRestored('The store that was restored does not start.');
    await pause(pollMs);
  }
  const url = `http://${host}:${port + 1}`;
  let keys = 0;
  for await (const part of source.batches()) keys += await compare(url, part);
  await writeAndRead(url);
  return keys;
}

/** Extracts the error from the output of `restore.js`. */
function restoreError(output: string): string | undefined {
  const lines = output.trim().split('\n');
  const reason = lines.findLast((line) => /^(kvorum-restore: (?!warning)|Nothing was restored: )/.test(line));
  return reason?.replace(/^[^:]+: /, '') ?? lines.at(-1);
}

/**
 * Compares rows with the restored cluster and returns the number compared. Skips keys with a TTL or an owner,
 * which may have expired.
 */
async function compare(url: string, { rows }: KeyBatch): Promise<number> {
  const lasting = rows.filter((row) => row.ttl === undefined && row.owner === undefined);
  if (lasting.length === 0) return 0;
  const body = lasting.map((row) => `${JSON.stringify(row)}\n`).join('');
  const reply = await ask(`${url}/v1/import?partial=true&onConflict=skip&dryRun=true`, 'POST', body);
  const { unchanged, sampleKeys } = JSON.parse(reply) as {
    unchanged: number;
    sampleKeys: Record<string, string[]>;
  };
  if (unchanged === lasting.length) return unchanged;
  const wrong = [...(sampleKeys.created ?? []), ...(sampleKeys.skipped ?? [])].map((key) =>
    JSON.stringify(key),
  );
  throw new NotRestored(`After the restore keys are missing or different, such as ${wrong.join(', ')}.`);
}

async function writeAndRead(url: string): Promise<void> {
  const key = `${url}/v1/kv/kvorum-test-${process.pid}`;
  await ask(key, 'PUT', 'written');
  const found = await ask(key, 'GET');
  if (found !== 'written')
    throw new NotRestored('The store that was restored does not keep what is written.');
  await ask(key, 'DELETE');
}

async function ask(url: string, method: string, body?: string): Promise<string> {
  const signal = AbortSignal.timeout(askMs);
  const reply = await fetch(url, { method, signal, ...(body === undefined ? {} : { body }) });
  const answer = await reply.text();
  if (!reply.ok) throw new NotRestored(`The store that was restored answers ${method} with ${reply.status}.`);
  return answer;
}

/** Spawns a script, resolved relative to this module, and captures the end of its output. */
function run(name: string, options: readonly string[]) {
  const started = spawn(process.execPath, [path.resolve(import.meta.dirname, name), ...options], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: environment,
  });
  child = started;
  let said = '';
  for (const output of [started.stdout, started.stderr])
    output.on('data', (part: Buffer) => (said = (said + part.toString()).slice(-linesKept)));
  const ended = new Promise<{ code: number; said: string }>((resolve) => {
    started.once('close', (code) => resolve({ code: code ?? exitCodes.untried, said }));
  });
  return { ended, isOver: () => started.exitCode !== null || started.signalCode !== null };
}

interface Told {
  backup: string;
  instant: string | null;
  keys: number;
  seconds: number;
  reason: string;
}

function tell(told: Told): void {
  const { backup, instant, keys, seconds, reason } = told;
  if (values.report !== '') writeFileSync(values.report, JSON.stringify(told));
  if (values.json) process.stdout.write(formatReadableJson(told));
  else if (reason !== '') process.stderr.write(`kvorum: not restored: ${reason}\n`);
  else
    process.stdout.write(
      `${backup} can be restored: the store at ${instant ?? 'no one instant'}, ${keys} keys compared, in ${seconds} s\n`,
    );
}

async function end(code: number): Promise<never> {
  if (child !== null && child.exitCode === null && child.signalCode === null) {
    const closed = new Promise((resolve) => child?.once('close', resolve));
    child.kill('SIGTERM');
    await closed;
  }
  process.exit(code);
}
