/**
 * Runs the local procedures of docs/how-to/backup.md and docs/how-to/restore.md, with the commands taken
 * from the pages, and checks their effect on the data.
 * `test/support/backup-guide.ts` assigns each code block to a procedure.
 *
 * @level nightly
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, jest } from '@jest/globals';
import { maxSizeLimitFlags } from '../../../platform/configuration/limit-settings.js';
import { hashToken, generateToken } from '../../../platform/access/static-token.js';
import {
  blockText,
  classifiedBlocks,
  inlineCode,
  withValues,
  type BlockId,
  type ExampleValues,
  type LocalProcedure,
} from '../../support/backup-guide.js';
import type { Dependency } from '../../support/optional-dependencies.js';
import { describeWith, itWith } from '../../support/conditional-tests.js';
import { S3Server } from '../../support/s3-server.js';
import {
  DocumentedHost,
  type Contents,
  type HostCluster,
  type HostProfile,
} from '../harness/documented-host.js';
import { until } from '../../support/until.js';

jest.setTimeout(600_000);

interface Profile extends HostProfile {
  name: string;
  largestValueBytes: number;
  longestKeyBytes: number;
}

const accessDirectory = mkdtempSync(path.join(tmpdir(), 'kvorum-access-'));
const accessFile = path.join(accessDirectory, 'access.yaml');
const token = generateToken();
const profiles: Profile[] = [
  {
    name: 'default limits',
    options: '--workers 1',
    startOptions: '--partitions 8 --log-archive-interval 1s',
    ...{ token: '', largestValueBytes: 2 ** 20, longestKeyBytes: 1_024 },
  },
  {
    name: 'non-default limits, access control and TLS',
    options: [
      '--workers 2 --replication-factor 2 --max-key-bytes 48 --history-bytes 40MiB',
      '--idempotency-ttl 2h --max-idempotency-keys-per-partition 50 --apply-delay 500ms',
      '--read-lease-duration 2s --fence-timeout 3s --request-deadline 30s --heartbeat-interval 1s --heartbeat-timeout 5s --peer-idle-timeout 5s',
      ...maxSizeLimitFlags,
    ].join(' '),
    startOptions: `--partitions 2 --log-archive-interval 1s --log-archive-retention 2h --tls --access-policy-file ${accessFile}`,
    ...{ token, largestValueBytes: 3 * 2 ** 20, longestKeyBytes: 48 },
  },
];

let profile: Profile;
/** Shared by the procedures: its first cluster has data and archives its log. */
let host: DocumentedHost;
let source: HostCluster;
/** The lines of the page that have been run. */
const executed = new Set<string>();
const cleanups: (() => void | Promise<void>)[] = [];

/** Returns the commands of a block. */
function linesOf(id: BlockId): string[] {
  return blockText(id).replaceAll('\\\n', ' ').trimEnd().split('\n');
}

interface Replacements extends ExampleValues {
  /** Adapts a line further. */
  edit?: (line: string) => string;
  on?: DocumentedHost;
}

/** Runs lines of the page. Returns their stdout, and the cluster that the last `npm start` started. */
async function paste(lines: string[], { edit = (line) => line, on = host, ...values }: Replacements = {}) {
  let [stdout, cluster] = ['', source];
  for (const line of lines) {
    const command = edit(withValues(line, values));
    if (command.startsWith('npm start')) cluster = await on.start(command);
    else stdout += await on.run(command);
    executed.add(line);
  }
  return { stdout, cluster };
}

function newHost(): DocumentedHost {
  const other = new DocumentedHost(profile);
  cleanups.push(() => other.close());
  return other;
}

async function seed(cluster: HostCluster): Promise<Contents> {
  await cluster.put('users/1', 'Ada');
  await cluster.put('users/2', 'Bob');
  await cluster.put('users/42', 'Grace');
  await cluster.put('users/käse', '');
  await cluster.put('users/session', 'token', '&ttl=86400');
  await cluster.put('users/photo', randomBytes(profile.largestValueBytes));
  await cluster.put('users/'.padEnd(profile.longestKeyBytes, 'k'), 'longest key');
  await cluster.put('orders/1', 'paid');
  return cluster.contents();
}

/** Returns the current contents, and a time to which a restore yields them. */
async function restorePoint(): Promise<{ contents: Contents; time: string }> {
  await host.archived();
  return { contents: await source.contents(), time: new Date().toISOString() };
}

/** Returns the contents of the cluster that a restore has created in `restored`. */
async function restoredContents(on: DocumentedHost): Promise<Contents> {
  const start = linesOf('lostCluster').filter((line) => line.startsWith('npm start'));
  return (await paste(start, { on })).cluster.contents();
}

/** Runs the page's query on each file in turn. Returns all rows that it found. */
async function queryEach(files: string[], lines: string[], on = host): Promise<string> {
  let rows = '';
  for (const file of files) {
    const edit = (line: string) => line.replace(/p017\S+/, file);
    rows += (await paste(lines, { edit, on })).stdout;
  }
  return rows;
}

/** Takes backups until the query finds a row in a partition file. Very recent writes are in a tail file. */
async function queryNewBackup(lines: string[], on = host): Promise<string> {
  const attempt = async () => {
    const backupName = (await on.run('npx kvorum backup')).trim();
    const rows = await queryEach(on.files(new RegExp(`${backupName}/p\\d`)), lines, on);
    return rows === '' ? undefined : rows;
  };
  return until('the row in a partition file', attempt, 120_000);
}

/** Creates a key pair, and a cluster with data that encrypts its backups. */
async function encryptingCluster() {
  const on = newHost();
  await paste(linesOf('keyPair'), { on });
  const [recipient = ''] =
    /age1\w+/.exec(readFileSync(path.join(on.directory, 'backup-key.txt'), 'utf8')) ?? [];
  const { cluster } = await paste(linesOf('encryptingStart'), { on, recipient });
  await on.archived();
  await seed(cluster);
  return { on, cluster };
}

const procedures: Record<LocalProcedure, () => Promise<void>> = {
  async status() {
    await host.run(inlineCode('npx kvorum status'));
    const listed: unknown = JSON.parse(await host.run(inlineCode('curl localhost:7400/v1/backups')));
    expect(listed).toMatchObject({
      recent: expect.arrayContaining([expect.objectContaining({ phase: 'Completed' })]),
    });
  },

  // The `schedule` block started the shared cluster.
  async targets() {
    const s3 = await S3Server.start();
    cleanups.push(() => s3.close());
    const on = newHost();
    Object.assign(on.environment, { AWS_ACCESS_KEY_ID: s3.accessKey, AWS_SECRET_ACCESS_KEY: 'secret' });
    const lines = linesOf('s3Target');
    const target = `'${/s3:[^']+/.exec(lines.join())?.[0] ?? ''}&endpoint=${s3.endpoint}'`;
    const edit = (line: string) => line.replace(/'s3:[^']+'|\/mnt\/backup/, () => target);
    const contents = await seed((await paste(lines, { on, edit })).cluster);
    await on.archived(() => [...s3.objects.keys()]);
    await on.stopClusters();
    expect(await (await paste(linesOf('lostCluster'), { on, edit })).cluster.contents()).toEqual(contents);
  },

  async 'deleted keys'() {
    const { contents, time } = await restorePoint();
    await source.delete('users/1', 'users/42', 'users/photo', 'users/session');
    await source.put('users/2', 'changed');
    const damaged = await source.contents();
    await host.archived();
    const [dryRun = '', ...restore] = linesOf('prefixRestore');
    await paste([...linesOf('undo'), dryRun], { time });
    expect(await source.contents()).toEqual({ ...damaged, 'users/42': contents['users/42'] });
    await paste(restore, { time });
    expect(await source.contents()).toEqual({ ...contents, 'users/2': damaged['users/2'] });
    const edit = (line: string) => `${line.replace(/--from \S+/, '')} ${inlineCode('--on-conflict')}`;
    await paste(restore, { time, edit });
    expect(await source.contents()).toEqual(contents);
  },

  async 'lost cluster'() {
    await source.put('written/last', 'only in the log archive');
    const { contents } = await restorePoint();
    expect(await (await paste(linesOf('lostCluster'))).cluster.contents()).toEqual(contents);
  },

  async 'restore options'() {
    const backupName = (await host.run('npx kvorum backup')).trim();
    const contents = await source.contents();
    await source.put('written/after-the-backup', 'not restored');
    await host.archived();
    const [manifest = ''] = host.files(/manifest\.json$/);
    const { clusterId } = JSON.parse(readFileSync(manifest, 'utf8')) as { clusterId: string };
    const selection = `${inlineCode('--backup 2')} ${inlineCode('--source-cluster ID').replace('ID', clusterId)}`;
    const workers = inlineCode('--workers').replace(/\d+/, '3');
    const edit = (line: string) =>
      `${line} ${workers} ${line.startsWith('npm start') ? '' : withValues(selection, { backupName })}`;
    expect(await (await paste(linesOf('lostCluster').slice(1), { edit })).cluster.contents()).toEqual(
      contents,
    );
  },

  async 'point in time'() {
    await source.put('page', 'right');
    const { contents, time } = await restorePoint();
    await source.put('page', 'wrong');
    await host.archived();
    await paste(linesOf('recoveryWindow'));
    expect(await (await paste(linesOf('pointInTime'), { time })).cluster.contents()).toEqual(contents);
  },

  async 'manual backup'() {
    const contents = await source.contents();
    await paste(linesOf('manualBackup'));
    await source.delete(...Object.keys(contents));
    await host.run(`npx kvorum restore '' --from kvorum-backup`);
    expect(await source.contents()).toEqual(contents);
  },

  async 'test restore'() {
    await host.run('npx kvorum backup');
    const { contents } = await restorePoint();
    const { stdout } = await paste(linesOf('testRestore'), { edit: (line) => `${line} --output json` });
    const permanent = Object.values(contents).filter((content) => content.includes('permanent'));
    expect((JSON.parse(stdout) as { keys: number }).keys).toBeGreaterThanOrEqual(permanent.length);
  },

  async inspection() {
    expect(await queryNewBackup(linesOf('partitionFile'))).toMatch(/^users\/42\|.*\|Grace\|5\n$/);
    const earlier = host.files(/\/log\/.*\.gz$/);
    await source.put('users/42', 'Hopper');
    await host.archived();
    const logFiles = host.files(/\/log\/.*\.gz$/).filter((file) => !earlier.includes(file));
    const unpack = 'gunzip -c p017.gz > log.sqlite';
    expect(await queryEach(logFiles, [unpack, ...linesOf('logFile')])).toMatch(/users\/42\|.*\|Hopper\|/);
  },

  async encryption() {
    const { on, cluster } = await encryptingCluster();
    await on.run('npx kvorum backup');
    const version = await cluster.put('written/last', 'only in the log archive');
    const contents = await cluster.contents();
    await on.archived();
    await on.stopClusters();
    expect(on.files(/\.gz$/)).toEqual([]);
    await paste(linesOf('decryptingRestore'), { on });
    expect(await restoredContents(on)).toEqual(contents);
    on.environment.KVORUM_BACKUP_IDENTITY = 'backup-key.txt';
    const history = `npx ${inlineCode('kvorum history --archive')} /mnt/backup written/last`;
    expect(await on.run(history)).toContain(version);
  },

  async 'manual decryption'() {
    const { on } = await encryptingCluster();
    const query = linesOf('partitionFile').filter((line) => line.startsWith('sqlite3'));
    const rows = await queryNewBackup([...linesOf('age'), ...query], on);
    expect(rows).toMatch(/^users\/42\|.*\|Grace\|5\n$/);
  },
};

const needs: Partial<Record<LocalProcedure, Dependency[]>> = {
  status: ['curl'],
  inspection: ['sqlite3'],
  'manual decryption': ['age', 'sqlite3'],
};

beforeAll(() => {
  const subjects = [{ tokenSha256: hashToken(token) }];
  const spec = { subjects, rules: [{ keys: ['*'], verbs: ['read', 'write', 'delete', 'view'] }] };
  const type = { apiVersion: 'kvorum.dev/v1alpha1', kind: 'KvorumAccess' };
  writeFileSync(accessFile, JSON.stringify({ ...type, metadata: { name: 'admin' }, spec }));
});
afterAll(() => rmSync(accessDirectory, { recursive: true }));

describe.each(profiles)('with $name', (chosen) => {
  describeWith('bash')('the backup and restore guides', () => {
    beforeAll(async () => {
      executed.clear();
      profile = chosen;
      host = new DocumentedHost(profile);
      source = (await paste(linesOf('schedule'))).cluster;
      await host.archived();
      await seed(source);
    });
    afterEach(async () => {
      for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
      await host.stopClusters(1);
      rmSync(path.join(host.directory, 'restored'), { recursive: true, force: true });
    });
    afterAll(() => host.close());

    for (const name of Object.keys(procedures) as LocalProcedure[]) {
      itWith(...(needs[name] ?? []))(name, async () => {
        await procedures[name]();
        const blocks = classifiedBlocks().filter(({ coverage }) => coverage === name);
        const skipped = blocks.flatMap(({ id }) => linesOf(id)).filter((line) => !executed.has(line));
        expect(skipped).toEqual([]);
      });
    }
  });
});
