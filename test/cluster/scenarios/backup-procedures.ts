/**
 * Runs the Kubernetes procedures of docs/how-to/backup.md and docs/how-to/restore.md, with the
 * commands, manifests and values taken from the pages, on a cluster with non-default settings. The bucket is
 * served by an S3 test server in the namespace.
 */
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parse } from 'yaml';
import { generateAgeKeyPair } from '../../../platform/age-encryption.js';
import {
  blockText,
  classifiedBlocks,
  inlineCode,
  withValues,
  type BlockId,
  type ExampleValues,
} from '../../support/backup-guide.js';
import { repositoryRoot } from '../../support/code-blocks.js';
import { helmProgram } from '../../support/optional-dependencies.js';
import { pause, run, waitFor } from '../commands.js';
import { deployS3 } from '../s3-pod.js';
import { imageValues, insecureClientValues, type Trial } from '../trial.js';
import { backUp } from './backup-target.js';
import { removeCluster } from './disaster-recovery.js';
import { recordScenario } from './installation.js';
import { importRows, generateRows, readRows, storeGeneratedRows } from './bulk-transfer.js';

const stepMsMax = 600_000;
const rowCount = 200;
const logEverySeconds = 5;
/** Tolerated difference between the clocks of the test and of the cluster. */
const clockSkewMs = 2_000;
const shape = set('partitions=8', 'workers=3', 'heartbeat.intervalMs=1000', 'heartbeat.timeoutMs=4000');

const steps = [
  ...(['install', 'enableBackups', 'restoreKeys', 'restoreCluster'] as const),
  ...(['encrypt', 'testRestore', 'restoreEncryptedKeys', 'restoreEncryptedCluster'] as const),
];

function set(...values: string[]): string[] {
  return values.flatMap((value) => ['--set', `cluster.${value}`]);
}

export function backupProcedures(trial: Trial): Promise<void> {
  return recordScenario(trial, 'documented backup procedures', 'all data', async (row) => {
    const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-procedures-'));
    try {
      await symlink(path.join(repositoryRoot, 'charts'), path.join(directory, 'charts'));
      const procedures = new Procedures(trial, directory);
      for (const step of steps) {
        trial.log(`  ${step}`);
        await procedures[step]();
      }
      const blocks = classifiedBlocks().filter(({ coverage }) => coverage === 'kubernetes');
      for (const { id } of blocks) if (!procedures.used.has(id)) row.problems.push(`"${id}" was not run`);
      row.remarks.push(`${procedures.used.size} code blocks`);
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  });
}

class Procedures {
  readonly used = new Set<BlockId>();
  private endpoint = '';
  /** The restore point of the encrypted backup. */
  private point: ExampleValues = {};

  constructor(
    private readonly trial: Trial,
    private readonly directory: string,
  ) {}

  async install(): Promise<void> {
    const { trial } = this;
    const { endpoint, credentials } = await deployS3(trial);
    this.endpoint = endpoint;
    const variables = Object.entries(credentials).map(([name, value]) => `${name}=${value}\n`);
    await writeFile(path.join(this.directory, 'aws.env'), variables.join(''));
    await this.paste(this.block('credentialsSecret'));
    await trial.helmUpgrade(shape);
    await trial.kubernetes.waitUntilSettled(stepMsMax);
    await storeGeneratedRows(trial, 'users/', rowCount);
  }

  async enableBackups(): Promise<void> {
    const { kubernetes } = this.trial;
    await this.paste(this.block('backupUpgrade'), this.bucket('backup'));
    await this.paste(this.block('restoreUpgrade'), this.bucket('restore'));
    await kubernetes.waitUntilSettled(stepMsMax);
    await this.paste(this.block('scheduleObject'));
    await waitFor('the next scheduled time', stepMsMax, async () => {
      const found = await kubernetes.get<{ status?: Record<string, string> }>(
        'kvorumbackupschedule',
        'nightly',
      );
      return found.status?.nextScheduleTime;
    });
    await kubernetes.kubectl(['delete', 'kvorumbackupschedule', 'nightly']);
    await this.paste(this.block('backupObject'));
  }

  async restoreKeys(): Promise<void> {
    const time = await timeBetweenWrites();
    const deletions = generateRows('users/', 0, rowCount).map(([key]) => ({ key, deleted: true }));
    await importRows(this.trial, deletions);
    const dryRun = this.block('restoreObject', { time });
    await this.restoreObject(dryRun);
    await this.expectRows('users/', 0);
    await this.restoreObject(dryRun.replace('  dryRun: true\n', ''));
    await this.expectRows('users/', rowCount);
  }

  /** The new release has the default partition count and heartbeat. */
  async restoreCluster(): Promise<void> {
    const { kubernetes, installation } = this.trial;
    await backUp(kubernetes, uniqueName());
    await removeCluster(kubernetes);
    const image = [...imageValues(installation.image), '--set', 'image.pullPolicy=IfNotPresent'];
    const options = [...image, ...insecureClientValues, ...installation.values, ...this.bucket('restore')];
    await this.paste(this.block('restoringInstall'), options);
    await kubernetes.waitUntilSettled(stepMsMax);
    await this.paste(inlineCode('kubectl get kv'));
    await this.expectRows('users/', rowCount);
  }

  async encrypt(): Promise<void> {
    const { trial } = this;
    const { identity, recipient } = await generateAgeKeyPair();
    await writeFile(path.join(this.directory, 'backup-key.txt'), `${identity}\n`);
    await this.paste(this.block('keySecret'));
    await trial.helmUpgrade([
      ...(await this.values('encryptionValues', { recipient })),
      ...this.bucket('backup'),
    ]);
    await trial.kubernetes.waitUntilSettled(stepMsMax);
    const name = uniqueName();
    await backUp(trial.kubernetes, name);
    const { status } = await trial.kubernetes.get<{ status: { id: string } }>('kvorumbackup', name);
    await storeGeneratedRows(trial, 'logged/', rowCount);
    // No status shows the latest restore point, so this waits for several of them.
    await pause(6 * logEverySeconds * 1_000);
    this.point = { backupName: status.id, time: await timeBetweenWrites() };
    await storeGeneratedRows(trial, 'too-late/', rowCount);
    await pause(6 * logEverySeconds * 1_000);
  }

  async testRestore(): Promise<void> {
    const { kubernetes } = this.trial;
    const name = uniqueName();
    const example = parse(inlineCode('testRestore: {interval: 7d, decryptionKey')) as object;
    const spec = { cluster: kubernetes.release, schedule: '0 0 1 1 *', ...example };
    await this.apply({
      apiVersion: 'kvorum.dev/v1alpha1',
      kind: 'KvorumBackupSchedule',
      metadata: { name },
      spec,
    });
    const status = await waitFor('the test restore', stepMsMax, async () => {
      const found = await kubernetes.get<{ status?: Record<string, string> }>('kvorumbackupschedule', name);
      return found.status?.lastTestTime === undefined ? undefined : found.status;
    });
    await kubernetes.kubectl(['delete', 'kvorumbackupschedule', name]);
    if (status.lastSuccessfulTestTime === undefined)
      throw new Error(`the test restore failed: ${status.testMessage ?? ''}`);
  }

  async restoreEncryptedKeys(): Promise<void> {
    const secret = `${this.trial.kubernetes.release}-backup-identity`;
    await this.paste(`kubectl create secret generic ${secret} --from-file=backup-key.txt`);
    await this.restoreKeys();
  }

  async restoreEncryptedCluster(): Promise<void> {
    const { trial } = this;
    await removeCluster(trial.kubernetes);
    const { namespace, release } = trial.kubernetes;
    await trial.helmUpgrade([
      ...(await this.values('restoreValues', this.point)),
      ...this.bucket('restore'),
      ...set(
        'restore.decryptionKey.secretName=kv-backup-key',
        `restore.sourceCluster=${namespace}/${release}`,
      ),
      ...set(`restore.backupID=${this.point.backupName ?? ''}`),
    ]);
    await trial.kubernetes.waitUntilSettled(stepMsMax);
    await this.expectRows('users/', rowCount);
    await this.expectRows('logged/', rowCount);
    await this.expectRows('too-late/', 0);
  }

  /** Returns a block of the page, with the namespace and the release of the trial. */
  private block(id: BlockId, values: ExampleValues = {}): string {
    const { namespace, release } = this.trial.kubernetes;
    this.used.add(id);
    return withValues(blockText(id), values).replaceAll(/\b(?:shop|kv)\b(?!-)/g, (name) =>
      name === 'shop' ? namespace : release,
    );
  }

  /** Returns the Helm options that apply a block of values. */
  private async values(id: BlockId, values: ExampleValues): Promise<string[]> {
    const file = path.join(this.directory, `${id}.yaml`);
    await writeFile(file, this.block(id, values));
    return ['--values', file];
  }

  /** Returns the Helm options that point the page's bucket to the test server. */
  private bucket(field: 'backup' | 'restore'): string[] {
    const log = field === 'backup' ? [`backup.logArchive.interval=${logEverySeconds}s`] : [];
    return set(
      `${field}.${field === 'backup' ? 'target' : 'source'}.s3.endpoint=${this.endpoint}`,
      `${field}.credentials.secretName=kv-backup`,
      ...log,
    );
  }

  /** Runs commands in the trial's namespace until one fails. `helmOptions` are appended to `helm`. */
  private paste(commands: string, helmOptions: string[] = []): Promise<string> {
    const script = `
      set -e; cd "$FOLDER"; options=("$@")
      kubectl() { command kubectl --namespace "$NAMESPACE" "$@"; }
      helm() { command "$HELM" "$@" --namespace "$NAMESPACE" "\${options[@]}"; }\n${commands}`;
    const environment = {
      FOLDER: this.directory,
      NAMESPACE: this.trial.kubernetes.namespace,
      HELM: helmProgram,
    };
    return run('bash', ['-c', script, 'bash', ...helmOptions], { environment, timeoutMs: stepMsMax });
  }

  /** Creates a KvorumRestore, and checks that it completes and reports all rows as created. */
  private async restoreObject(commands: string): Promise<void> {
    const name = /^(\S+) created$/m.exec(await this.paste(commands))?.[1] ?? '';
    const status = await waitFor(`the restore ${name}`, stepMsMax, async () => {
      const found = await this.trial.kubernetes.get<{ status?: { phase?: string; created?: number } }>(name);
      return ['Done', 'Failed'].includes(found.status?.phase ?? '') ? found.status : undefined;
    });
    if (status.phase !== 'Done' || status.created !== rowCount)
      throw new Error(`${name}: ${JSON.stringify(status)}`);
  }

  private async expectRows(prefix: string, count: number): Promise<void> {
    const rows = await waitFor(`an export of ${prefix}`, stepMsMax, () => readRows(this.trial, prefix));
    const found = new Map(rows.map(({ key, value }) => [key, value]));
    const wrong = generateRows(prefix, 0, count).filter(([key, value]) => found.get(key) !== value);
    if (found.size !== count || wrong.length > 0)
      throw new Error(
        `${prefix} has ${found.size} keys instead of ${count}; ${wrong.length} are missing or differ`,
      );
  }

  private async apply(object: object): Promise<void> {
    await this.trial.kubernetes.kubectl(['apply', '--filename=-'], { input: JSON.stringify(object) });
  }
}

/** Returns a time that is after all earlier writes and before all later ones. */
async function timeBetweenWrites(): Promise<string> {
  await pause(clockSkewMs);
  const time = new Date().toISOString();
  await pause(clockSkewMs);
  return time;
}

function uniqueName(): string {
  return `procedures-${Date.now().toString(36)}`;
}
