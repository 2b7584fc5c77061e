/**
 * Tests the behavior that all backup targets share, and the failure modes of each.
 *
 * @level full
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { readDataFile } from '../../../backup/format/data-files.js';
import { createBackupFileServer } from '../../../backup/targets/backup-file-server.js';
import { loadClusterKeysFromEnv, PvcTarget } from '../../../backup/targets/pvc-target.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { openTarget } from '../../../backup/targets/open-target.js';
import {
  hashStoredFile,
  sha256Hex,
  uploadAndVerifyFile,
  readEntireFile,
  type BackupTarget,
} from '../../../backup/targets/target.js';
import { listenOnAddress } from '../../../platform/listen.js';
import { dial } from '../../../platform/stream/transport.js';
import { ClusterKeys, generateClusterKey } from '../../../platform/stream/cluster-keys.js';
import { S3Server } from '../../support/s3-server.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';
import { targetCases } from './target-cases.js';

const given = { ...process.env };
let directory = '';
let server: S3Server;
const volumes: Server[] = [];

beforeAll(async () => {
  server = await S3Server.start();
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'test-key', AWS_SECRET_ACCESS_KEY: 'secret' });
});
afterAll(() => {
  server.close();
  process.env = given;
});
beforeEach(() => {
  directory = createTempDirectory();
});
afterEach(() => {
  server.objects.clear();
  for (const volume of volumes.splice(0)) volume.close();
  removeTempDirectory(directory);
});

const keys = new ClusterKeys();
keys.replace(generateClusterKey(), 'this test');

/** Returns a target on a volume that another pod serves. This process plays the role of that pod. */
async function returned(): Promise<BackupTarget> {
  const volume = createBackupFileServer(new DirectoryTarget(directory), keys, () => undefined);
  volumes.push(volume);
  const port = await listenOnAddress(volume, '127.0.0.1', 0);
  return new PvcTarget({ name: 'nightly', folder: '/in/it', host: '127.0.0.1', port }, keys);
}

const targets: Record<string, () => Promise<BackupTarget>> = {
  folder: () => openTarget({ folder: directory }),
  volume: returned,
  S3: () => openTarget({ s3: { bucket: 'acme', prefix: 'kvorum', region: '', endpoint: server.endpoint } }),
};

describe.each(Object.entries(targets))('%s', (_name, open) => targetCases(open, () => directory));

describe('a directory as the backup target', () => {
  it('restricts permissions to the owner and leaves no partial file', async () => {
    const target = await openTarget({ folder: path.join(directory, 'new') });
    await target.put('a/b', Buffer.from('x'));
    expect(statSync(path.join(directory, 'new/a/b')).mode & 0o777).toBe(0o600);
    expect(statSync(path.join(directory, 'new')).mode & 0o777).toBe(0o700);
    expect(readdirSync(path.join(directory, 'new/a'))).toEqual(['b']);
  });

  it('rejects names that escape the directory', async () => {
    const target = await openTarget({ folder: directory });
    for (const name of ['../x', 'a/../../x', '/x', 'a//x', ''])
      await expect(target.put(name, Buffer.from('x'))).rejects.toMatchObject({ kind: 'refused' });
  });

  it('fails without retrying on an error that requires an administrator', async () => {
    writeFileSync(path.join(directory, 'file'), '');
    const target = await openTarget({ folder: path.join(directory, 'file') });
    await expect(uploadAndVerifyFile(target, 'x', Buffer.from('x'))).rejects.toMatchObject({
      kind: 'refused',
    });
  });
});

describe('a PVC as the backup target', () => {
  it('serves only clients that have the cluster key', async () => {
    const target = await returned();
    await target.put('a', Buffer.from('content'));
    expect(readdirSync(path.join(directory, 'in/it'))).toEqual(['a']);
    const { port } = volumes[0]?.address() as AddressInfo;
    await expect(fetch(`http://127.0.0.1:${port}/in/it/a`)).rejects.toThrow();
    const foreign = new ClusterKeys();
    foreign.replace(generateClusterKey(), 'this test');
    const socket = dial({ host: '127.0.0.1', port }, foreign.forAttempt(0));
    await expect(once(socket, 'secureConnect')).rejects.toThrow('rejected the cluster key');
  });

  it('streams an upload to disk and deletes it when interrupted', async () => {
    await returned();
    const { port } = volumes[0]?.address() as AddressInfo;
    const sending = request({
      ...{ method: 'PUT', path: '/a', headers: { 'Content-Length': 2_000_000 } },
      createConnection: () => dial({ host: '127.0.0.1', port }, keys.forAttempt(0)),
    });
    sending.on('error', () => undefined);
    sending.write(Buffer.alloc(1_000_000));
    // A listed file may be deleted before it is examined.
    const bytesOf = (name: string) => statSync(path.join(directory, name), { throwIfNoEntry: false })?.size;
    const bytesThere = () =>
      readdirSync(directory)
        .map(bytesOf)
        .filter((bytes) => bytes !== undefined);
    while ((bytesThere()[0] ?? 0) < 1_000_000) await nextTurn();
    expect(readdirSync(directory)).not.toContain('a');
    sending.destroy();
    while (bytesThere().length > 0) await nextTurn();
  });

  it('reports the reason to the uploader when a large file cannot be written', async () => {
    const target = await returned();
    writeFileSync(path.join(directory, 'in'), 'a file where a folder has to be');
    const large = Buffer.alloc(8_000_000);
    await expect(target.put('a', large)).rejects.toMatchObject({
      kind: 'refused',
      message: expect.stringContaining('cannot be written'),
    });
  });

  it('rejects names that escape the directory', async () => {
    const target = await returned();
    await expect(target.put('../../x', Buffer.from('x'))).rejects.toMatchObject({ kind: 'refused' });
  });

  it('reports that the cluster key is required when a worker has none', () => {
    expect(() => loadClusterKeysFromEnv({})).toThrow('requires the cluster key');
  });
});

describe('S3 as the backup target', () => {
  const open = targets.S3 as () => Promise<BackupTarget>;

  it('retries while the server is busy', async () => {
    const target = await open();
    server.faults.busy = 2;
    await uploadAndVerifyFile(target, 'a', Buffer.from('x'));
    expect((await readEntireFile(target, 'a')).toString()).toBe('x');
  });

  it('verifies an upload by reading it back, and retries on a mismatch', async () => {
    const target = await open();
    server.faults.lying = 1;
    server.requests = 0;
    await uploadAndVerifyFile(target, 'a', Buffer.from('content'));
    expect((await readEntireFile(target, 'a')).toString()).toBe('content');
    expect(server.requests).toBe(5);
  });

  it('retries interrupted downloads', async () => {
    const target = await open();
    const content = randomBytes(500_001);
    await target.put('a', content);
    for (const hash of [
      () => hashStoredFile(target, 'a'),
      async () => sha256Hex(await readEntireFile(target, 'a')),
      async () => sha256Hex(await buffer(await readDataFile(target, 'a'))),
    ]) {
      server.faults.cut = 1;
      expect(await hash()).toBe(sha256Hex(content));
    }
  });

  it.each([10, 500_000])('fails if the file is replaced by %i bytes before the retry', async (bytes) => {
    const target = await open();
    await target.put('a', randomBytes(500_000));
    server.faults.cut = 1;
    const replace = () =>
      server.objects.set('acme/kvorum/a', { content: Buffer.alloc(bytes), changedAt: new Date() });
    await expect(buffer(await readDataFile(target, 'a', replace))).rejects.toMatchObject({
      kind: 'unreachable',
    });
  });

  it('fails if every response is truncated', async () => {
    const target = await open();
    await target.put('a', Buffer.from('a long content'));
    server.faults.cut = Infinity;
    await expect(readEntireFile(target, 'a')).rejects.toMatchObject({ kind: 'unreachable' });
    server.faults.cut = 0;
  });

  it('fails quickly when the credentials are rejected', async () => {
    const target = await open();
    server.accessKey = 'another';
    await expect(uploadAndVerifyFile(target, 'a', Buffer.from('x'))).rejects.toMatchObject({
      kind: 'refused',
    });
    server.accessKey = 'test-key';
  });
});
