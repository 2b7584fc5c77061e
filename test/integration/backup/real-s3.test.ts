/**
 * Tests backups against a real S3 server, which verifies signatures and paginates listings.
 *
 * @level gate
 */
import { crc32 } from 'node:zlib';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from '@jest/globals';
import { BackupReader } from '../../../backup/read/backup-reader.js';
import { listBackups } from '../../support/backup-listing.js';
import { openTarget } from '../../../backup/targets/open-target.js';
import { publishManifest } from '../../../backup/format/publish-manifest.js';
import { uploadAndVerifyFile, type BackupTarget } from '../../../backup/targets/target.js';
import { describeWith } from '../../support/conditional-tests.js';
import { startVersityGateway, type VersityGateway } from '../../support/versity-gateway.js';
import { BackupHarness } from './backup-harness.js';
import { textOf } from '../local-store/entries.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';
import { targetCases } from './target-cases.js';
import { encodeManifest } from '../../../core/backup/manifest.js';

describeWith('versitygw')('versitygw', () => {
  const given = { ...process.env };
  const secrets = { accessKey: 'test-key', secretKey: 'a-secret-of-some-length' };
  let gateway: VersityGateway;
  let home = '';
  let directory = '';
  let count = 0;

  beforeAll(async () => {
    home = createTempDirectory();
    gateway = await startVersityGateway(home, 'acme', secrets);
    const { accessKey: AWS_ACCESS_KEY_ID, secretKey: AWS_SECRET_ACCESS_KEY } = secrets;
    Object.assign(process.env, { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY });
  });
  afterAll(async () => {
    process.env = given;
    await gateway.stop();
    removeTempDirectory(home);
  });
  beforeEach(() => {
    directory = createTempDirectory();
    count += 1;
  });
  afterEach(() => removeTempDirectory(directory));

  /** Opens a target with a separate prefix for each test. */
  const open = (): Promise<BackupTarget> =>
    openTarget({
      s3: { bucket: 'acme', prefix: `kvorum/${count}`, region: '', endpoint: gateway.endpoint },
    });

  targetCases(open, () => directory);

  it.each(['slash/', '/slash', 'slash//twice'])('lists the files under the prefix %s', async (prefix) => {
    const target = await openTarget({
      s3: { bucket: 'acme', prefix, region: '', endpoint: gateway.endpoint },
    });
    await target.put(`${count}/a`, Buffer.from('x'));
    const names: string[] = [];
    for await (const { name } of target.list(`${count}/`)) names.push(name);
    expect(names).toEqual([`${count}/a`]);
  });

  it('a backup can be stored on a real S3-compatible server and restored completely', async () => {
    const source = new BackupHarness(20_000, [], await open());
    try {
      for (let key = 0; key < 300; key += 1) source.write(0, { key: `key-${key}`, value: 'x'.repeat(200) });
      source.apply(0, 250);
      source.run.handleCommand({
        type: 'archive',
        run: 'r',
        target: '',
        directory: '',
        id: '',
        partitions: [0],
      });
      await source.report('archived');
      source.run.handleCommand({ type: 'finish', run: 'r', round: 1, items: [{ partition: 0, seq: 300 }] });
      const [finished] = await source.report('finished');
      const manifest = source.manifest(new Map([[0, 300]]), finished?.files ?? []);
      const content = encodeManifest(manifest, crc32);
      expect(await publishManifest(source.target, source.backupDirectory, content)).toBe('');
      expect(manifest.files.length).toBeGreaterThan(2);
      const [found] = await listBackups(source.target);
      const reader = await BackupReader.open(source.target, found?.directory ?? '', directory);
      const restored = await reader.partition(0);
      const keys = new Set([...restored.rows()].map(({ key }) => textOf(key)));
      expect(keys.size).toBe(300);
      restored.close();
      await reader.close();
    } finally {
      source.close();
    }
  });

  it('an upload to a real S3-compatible server fails quickly with a wrong secret key', async () => {
    process.env.AWS_SECRET_ACCESS_KEY = 'another';
    const outsider = await open();
    await expect(uploadAndVerifyFile(outsider, 'a', Buffer.from('x'))).rejects.toMatchObject({
      kind: 'refused',
    });
    process.env.AWS_SECRET_ACCESS_KEY = secrets.secretKey;
  });
});
