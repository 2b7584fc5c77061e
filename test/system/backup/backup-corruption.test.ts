/**
 * Tests verify and restore on corrupt, copied and shared backup targets. Two real clusters write one archive
 * each, with and without encryption. Most tests then read modified copies in-process; the last ones run the
 * CLI.
 *
 * @level full
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { isPermanentRestoreFailure } from '../../../core/backup/restore-message.js';
import { formatRestoreSpec } from '../../../core/backup/restore-spec.js';
import { defaultLimits } from '../../../core/limits.js';
import { BackupCatalog } from '../../../backup/read/backup-catalog.js';
import { copyRecoveryPoint } from '../../../backup/read/copy-recovery-point.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import type { RecoveryTarget } from '../../../core/backup/select-recovery-point.js';
import type { VerifyOptions } from '../../../backup/verify/verify-target.js';
import type { Clock } from '../../../node/ports.js';
import { LocalStoreRestorer } from '../../../node/backup/restore/store-restorer.js';
import { decryptStream, ageEncrypt } from '../../../platform/age-encryption.js';
import { decryptionKeyVariable } from '../../../platform/configuration/backup-decryption-key-setting.js';
import { historyOf, messageOf, restore, restorePrefix, suggestion, verify, work } from './archive-readers.js';
import * as recorded from './recorded-archive.js';
import type { FileKind, RecordedArchive } from './recorded-archive.js';
import { testKeyPair } from '../../support/age-key-pair.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);

const { latestData } = recorded;
const archives = {} as Record<'plaintext' | 'encrypted', RecordedArchive>;

beforeAll(async () => {
  // The file of an empty partition differs between clusters only in its epoch, which derives from the start
  // time. Clusters that start concurrently can therefore write identical files.
  archives.plaintext = await recorded.recordArchive(path.join(work, 'plaintext'));
  archives.encrypted = await recorded.recordArchive(
    path.join(work, 'encrypted'),
    '--backup-recipients',
    testKeyPair.recipient,
  );
  process.env[decryptionKeyVariable] = testKeyPair.identity;
});
afterAll(() => {
  Reflect.deleteProperty(process.env, decryptionKeyVariable);
  fs.rmSync(work, { recursive: true, force: true });
});

/** Returns the other cluster's file of the same kind, encrypted exactly if the replaced file is. */
async function foreignFile(archive: RecordedArchive, kind: FileKind): Promise<Uint8Array> {
  const other = archive === archives.plaintext ? archives.encrypted : archives.plaintext;
  const { name } = other.files[kind];
  const content = fs.readFileSync(path.join(other.folder, name));
  if (name.endsWith('.json')) return content;
  if (name.endsWith('.gz')) return ageEncrypt([testKeyPair.recipient], content);
  return buffer(decryptStream([testKeyPair.identity], Readable.from([content])));
}

function flipped(content: Buffer, at: number): Buffer {
  content.writeUInt8(content.readUInt8(at) ^ 1, at);
  return content;
}

type Damage = (
  content: Buffer,
  archive: RecordedArchive,
  kind: FileKind,
) => Promise<Uint8Array> | Buffer | null;
const corruptions = {
  missing: () => null,
  truncated: (content) => content.subarray(0, content.length >> 1),
  // In an encrypted file this changes the wrapped key, which looks like a wrong private key.
  'bit flip in the header': (content) => flipped(content, 40),
  'bit flip in the body': (content) => flipped(content, content.length - 20),
  "replaced by another cluster's": (_content, archive, kind) => foreignFile(archive, kind),
} satisfies Record<string, Damage>;

async function corruptedCopy(archive: RecordedArchive, kind: FileKind, damage: Damage): Promise<string> {
  const directory = recorded.copyOf(archive.folder, work);
  const file = path.join(directory, archive.files[kind].name);
  const content = await damage(fs.readFileSync(file), archive, kind);
  if (content !== null && fs.readFileSync(file).equals(content)) throw new Error(`${file} was not modified`);
  if (content === null) fs.rmSync(file);
  else fs.writeFileSync(file, content);
  return directory;
}

describe.each(['plaintext', 'encrypted'] as const)('%s archive', (name) => {
  const keyChoices = name === 'encrypted' ? [true, false] : [true];
  const history = ['last', 'third', 'second', 'first'];

  it('an intact backup can be restored and passes verification', async () => {
    const { folder, latestMs } = archives[name];
    expect(await restore(folder)).toEqual(latestData);
    expect(await restorePrefix(folder, Date.now())).toEqual(latestData);
    expect(await historyOf(folder)).toEqual(history);
    for (const hasKey of keyChoices)
      for (const all of [true, false])
        expect(await verify(folder, { all }, hasKey)).toMatchObject({
          ...{ problems: [], warnings: [] },
          ranges: [{ ranges: [{ toMs: latestMs }] }],
        });
  });

  const applicable = Object.entries<Damage>(corruptions).filter(
    ([corruptionName]) => name === 'encrypted' || !corruptionName.endsWith('header'),
  );

  describe.each(applicable)('%s', (corruptionName, damage) => {
    const needed = recorded.fileKinds.filter((kind) => !kind.startsWith('older') && kind !== 'pointer');

    it.each(needed)(
      '%s: verification and restore fail, and name the latest intact recovery point',
      async (kind) => {
        const archive = archives[name];
        const directory = await corruptedCopy(archive, kind, damage);
        const message = await restore(directory).then(JSON.stringify, messageOf);
        const intact = suggestion(message);
        expect([message, intact.at]).toEqual([message, archive.files[kind].intactMs]);
        for (const hasKey of keyChoices)
          expect((await verify(directory, {}, hasKey)).problems).toEqual([message]);
        expect((await verify(directory, { all: true }, false)).problems).toContain(message);
        expect((await verify(directory, intact, false)).problems).toEqual([]);
        expect(
          suggestion(await restorePrefix(directory, Date.now()).then(JSON.stringify, messageOf)),
        ).toEqual(intact);
        expect(await restore(directory, intact)).toEqual(await restore(archive.folder, { at: intact.at }));
        if (kind.endsWith('mark'))
          await expect(historyOf(directory)).rejects.toMatchObject({ name: 'CorruptBackupError' });
        else
          expect([history, 'CorruptBackupError']).toContainEqual(
            await historyOf(directory).catch((error: unknown) => (error as Error).name),
          );
      },
    );

    it.each(recorded.fileKinds.filter((kind) => kind.startsWith('older')))(
      '%s: the latest data can be restored, and verify --all reports the damage and the remaining recovery window',
      async (kind) => {
        const archive = archives[name];
        const directory = await corruptedCopy(archive, kind, damage);
        expect(await restore(directory)).toEqual(latestData);
        // Without its manifest, an older backup is indistinguishable from one that was interrupted.
        const isDetectable = kind !== 'older manifest' || corruptionName !== 'missing';
        const { ranges: latest } = await verify(directory, { at: archive.latestMs }, false);
        for (const hasKey of keyChoices) {
          const { problems, warnings, ranges } = await verify(directory, { all: true }, hasKey);
          expect(isDetectable ? problems : warnings).not.toEqual([]);
          expect(ranges).toEqual(latest);
        }
      },
    );

    it('the latest data can still be restored when the file that points to the latest backup is corrupt', async () => {
      const directory = await corruptedCopy(archives[name], 'pointer', damage);
      const outcome = await restore(directory).catch((error: unknown) =>
        restore(directory, suggestion(messageOf(error))),
      );
      expect(outcome).toEqual(latestData);
    });
  });
});

describe('restoring from and verifying a backup target', () => {
  it('fails instead of using an earlier restore point if the file of the requested restore point is missing', async () => {
    const { files } = archives.plaintext;
    const directory = await corruptedCopy(archives.plaintext, 'mark', corruptions.missing);
    const at = files.mark.intactMs + 1;
    await expect(restore(directory, { at })).rejects.toThrow('is missing');
    await expect(restorePrefix(directory, at)).rejects.toThrow('is missing');
    expect((await verify(directory, { at })).problems).toEqual([expect.stringContaining('is missing')]);
  });

  it('detects the deletion of the entire log archive, or of the entire newest backup', async () => {
    const { folder, timeline, backups } = archives.plaintext;
    const copy = recorded.copyOf(folder, work);
    fs.rmSync(path.join(copy, timeline, 'log'), { recursive: true });
    await expect(restore(copy)).rejects.toThrow(new RegExp(`--backup ${backups.newer}$`));
    fs.rmSync(path.join(copy, timeline, 'latest-mark.json'));
    fs.rmSync(path.join(copy, timeline, 'backups', backups.newer), { recursive: true });
    await expect(restore(copy)).rejects.toThrow(new RegExp(`--backup ${backups.older}$`));
    await expect(restorePrefix(copy, null)).rejects.toThrow(new RegExp(`--backup ${backups.older}$`));
  });

  it('does not mistake restore points that are written during verification for corruption', async () => {
    const { folder, files, latestMs } = archives.plaintext;
    class GrowingTarget extends DirectoryTarget {
      override async *list(prefix: string) {
        for await (const file of super.list(prefix))
          if (prefix !== '' || !file.name.includes('/marks/') || file.name < files.mark.name) yield file;
      }
    }
    const catalog = await BackupCatalog.open(new GrowingTarget(folder));
    expect(await catalog.selectIntact({ store: '', backup: '' })).toMatchObject({ wallMs: latestMs });
  });

  it('accepts a log archive whose oldest files were pruned, and reports only the remaining recovery window', async () => {
    const { folder, timeline, files } = archives.plaintext;
    const copy = recorded.copyOf(folder, work);
    for (const mark of recorded.filesIn(copy))
      if (mark.startsWith(`${timeline}/log/marks/`) && mark <= files['older mark'].name)
        fs.rmSync(path.join(copy, mark));
    const { problems, ranges } = await verify(copy, { all: true });
    expect(problems).toEqual([]);
    expect(ranges[0]?.ranges.map(({ fromMs, toMs }) => fromMs === toMs)).toEqual([true, false]);
  });

  it('accepts the path of any directory level, from a cluster’s directory down to a single backup', async () => {
    const { folder, clusterId, timeline, backups } = archives.encrypted;
    const backup = path.join(folder, timeline, 'backups', backups.newer);
    const ofBackup = await restore(folder, { backup: backups.newer });
    const levels = [
      ...[clusterId, timeline].map((level) => [path.join(folder, level), latestData] as const),
      ...[path.dirname(backup), backup, recorded.copyOf(backup, work)].map(
        (level) => [level, ofBackup] as const,
      ),
    ];
    for (const [level, data] of levels) {
      expect(await restore(level)).toEqual(data);
      expect((await verify(level, { all: true })).problems).toEqual([]);
    }
  });

  it('ignores unrelated files and a copy of a backup within the target', async () => {
    const { folder, timeline, backups } = archives.plaintext;
    const copy = recorded.copyOf(folder, work);
    for (const name of ['monday', 'old copy'])
      fs.cpSync(path.join(copy, timeline, 'backups', backups.newer), path.join(copy, name), {
        recursive: true,
      });
    await new DirectoryTarget(copy).put('website/manifest.json', Buffer.from('{}'));
    expect(await restore(copy)).toEqual(latestData);
    expect(await verify(copy, { all: true })).toMatchObject({
      problems: [],
      warnings: [expect.stringContaining('old copy')],
    });
  });

  it('verifies each cluster separately in a target that several clusters share', async () => {
    const { plaintext, encrypted } = archives;
    const directory = await corruptedCopy(plaintext, 'tail', corruptions.missing);
    fs.cpSync(encrypted.folder, directory, { recursive: true });
    const problems = async (options: Partial<VerifyOptions>) => (await verify(directory, options)).problems;
    expect(await problems({})).toEqual([expect.stringContaining('2 clusters')]);
    expect(await problems({ store: encrypted.clusterId, all: true })).toEqual([]);
    for (const options of [{ store: plaintext.clusterId }, { all: true }])
      expect(await problems(options)).toEqual([expect.stringContaining('is missing')]);
  });

  it('restores the same data from a copy that contains only one backup and its archived log', async () => {
    const { folder, files } = archives.encrypted;
    for (const desired of [{}, { at: files.mark.intactMs }]) {
      const copy = fs.mkdtempSync(path.join(work, 'point-'));
      const catalog = await BackupCatalog.open(new DirectoryTarget(folder));
      await copyRecoveryPoint(catalog, { store: '', backup: '', ...desired }, new DirectoryTarget(copy));
      expect(await restore(copy)).toEqual(await restore(folder, desired));
    }
  });
});

describe('a worker that restores from a backup', () => {
  let now = 0;
  const restorerIn = (dataDir: string) =>
    new LocalStoreRestorer({
      ...{ worker: 'w', clusterId: 'c', dataDir, limits: defaultLimits, restart: () => undefined },
      clock: { now: () => now } as Clock,
    });

  it('rejects a corrupt backup with an error that suggests a recovery point that it can restore', async () => {
    const directory = await corruptedCopy(
      archives.plaintext,
      'log segment',
      corruptions['bit flip in the body'],
    );
    const restorer = restorerIn(fs.mkdtempSync(path.join(work, 'worker-')));
    const load = async (request: Partial<RecoveryTarget>) => {
      const desired = formatRestoreSpec({ target: { folder: directory }, store: '', backup: '', ...request });
      const found = await until('a point', () => restorer.advance(desired, null).found);
      const take = () => restorer.advance(desired, { folder: found.folder, epoch: 9, partitions: [0, 1] });
      const isOver = () => take().failed !== '' || take().made?.storeId !== '';
      await until('the end of the load', () => isOver());
      return take;
    };
    const take = await load({});
    const { failed } = take();
    now += 3_600_000;
    expect([isPermanentRestoreFailure(failed), take().failed]).toEqual([true, failed]);
    expect((await load(suggestion(failed)))()).toMatchObject({ failed: '', made: { loaded: 2 } });
    restorer.close();
  });

  it('retries while the target cannot be read', async () => {
    const directory = path.join(work, 'not-mounted');
    fs.writeFileSync(directory, '');
    const restorer = restorerIn(fs.mkdtempSync(path.join(work, 'worker-')));
    const take = () =>
      restorer.advance(formatRestoreSpec({ target: { folder: directory }, store: '', backup: '' }), null);
    const failed = await until('a failure', () => (take().failed === '' ? undefined : take().failed));
    expect(isPermanentRestoreFailure(failed)).toBe(false);
    fs.rmSync(directory);
    fs.cpSync(archives.plaintext.folder, directory, { recursive: true });
    now += 3_600_000;
    await until('the backup', () => take().found);
    restorer.close();
  });
});

describe('command line', () => {
  function start(program: string, args: string[], environment: NodeJS.ProcessEnv = {}) {
    const file = path.resolve(import.meta.dirname, '../../..', program);
    const child = spawn(process.execPath, [file, ...args], { env: { ...process.env, ...environment } });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (part) => (output += String(part)));
    return { child, ended: once(child, 'close').then(([code]: unknown[]) => ({ code, output })) };
  }
  const kvorum = (...args: string[]) => start('cli/main.js', args).ended;
  const printing = (code: number, text: string) => ({
    code,
    output: expect.stringContaining(text) as unknown,
  });

  it('rejects a test restore of a malformed target as a usage error', async () => {
    expect(await kvorum('verify', 's3://a/b', '--restore')).toMatchObject({ code: 2 });
  });

  it('refuses to restore from a corrupt log archive, and suggests a recovery point that is still intact', async () => {
    const directory = await corruptedCopy(archives.encrypted, 'log segment', corruptions.truncated);
    const dataDir = path.join(work, 'restored');
    const failed = await start('cli/local/restore.js', ['--from', directory, '--data-dir', dataDir]).ended;
    const [options = 'no suggestion'] = /--backup \S+ --at \S+/.exec(failed.output) ?? [];
    expect([failed.code, fs.existsSync(dataDir)]).toEqual([1, false]);
    expect(await kvorum('verify', directory)).toEqual(printing(1, options));
    expect(await kvorum('verify', directory, '--restore')).toEqual(printing(1, options));
    const at = new Date(archives.encrypted.files['log segment'].intactMs).toISOString();
    expect(await kvorum('verify', directory, '--restore', ...options.split(' '))).toEqual(
      printing(0, `can be restored: recovery point ${at}`),
    );
  });

  it('makes decrypted temporary files readable only by their owner, and deletes them on SIGINT', async () => {
    const directory = recorded.copyOf(archives.encrypted.folder, work);
    const temporary = fs.mkdtempSync(path.join(work, 'tmp-'));
    // Verification stalls at a file that it cannot finish reading.
    const stalled = path.join(directory, archives.encrypted.files.tail.name);
    fs.rmSync(stalled);
    await once(spawn('mkfifo', [stalled]), 'close');
    const { child, ended } = start('cli/main.js', ['verify', directory], { TMPDIR: temporary });
    const writer = await fs.promises.open(stalled, 'w');
    const names = recorded.filesIn(temporary);
    const exposed = names.filter(
      (name) =>
        ((fs.statSync(path.join(temporary, name), { throwIfNoEntry: false })?.mode ?? 0) & 0o077) !== 0,
    );
    child.kill('SIGINT');
    await until('the cleanup', () => recorded.filesIn(temporary).length === 0).finally(() => writer.close());
    expect([names.some((name) => name.endsWith('.sqlite')), exposed, (await ended).code]).toEqual([
      true,
      [],
      130,
    ]);
  });

  it('uses the backups of the running cluster when several clusters share a backup target', async () => {
    const directory = recorded.copyOf(archives.plaintext.folder, work);
    const cluster = await recorded.startArchiving(directory);
    try {
      const endpoint = ['--endpoint', cluster.workerUrl(0)];
      await recorded.write(cluster, 'data/page', 'own');
      await recorded.archived(cluster);
      const at = ['--at', new Date().toISOString()];
      await recorded.write(cluster, 'data/page', null);
      expect(await kvorum('restore', 'data/', ...at, ...endpoint)).toEqual(printing(0, '1 key restored'));
      expect(await kvorum('history', 'data/first', '--archive', directory, ...endpoint)).toMatchObject({
        code: 1,
      });
      const other = ['--source-cluster', archives.plaintext.clusterId, ...endpoint];
      expect(await kvorum('history', 'data/first', '--archive', directory, ...other)).toEqual(
        printing(0, '1 bytes'),
      );
    } finally {
      await cluster.stop();
    }
  });
});
