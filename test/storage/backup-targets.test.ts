/** What every target does alike, and what each may get wrong. */
import { once } from 'node:events';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { createClaimServer } from '../../node/backup/claim-server.js';
import { inheritedClusterKeys, ClaimTarget } from '../../node/backup/claim-target.js';
import { FolderTarget } from '../../node/backup/folder-target.js';
import { openTarget } from '../../node/backup/open-target.js';
import { putChecked, readWhole } from '../../node/backup/target.js';
import type { Target } from '../../node/backup/target.js';
import { credentialsVariable } from '../../platform/configuration/backup-identity-setting.js';
import { listenOn } from '../../platform/listen.js';
import { dial } from '../../platform/stream/carrier.js';
import { ClusterKeys, newKeyLine } from '../../platform/stream/cluster-keys.js';
import { S3Server } from '../support/s3-server.js';
import { newFolder, removeFolder } from './folder.js';
import { targetCases } from './target-cases.js';

const given = { ...process.env };
let folder = '';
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
  folder = newFolder();
});
afterEach(() => {
  server.objects.clear();
  for (const volume of volumes.splice(0)) volume.close();
  removeFolder(folder);
});

const keys = new ClusterKeys();
keys.replace(newKeyLine(), 'this test');

/** A volume that another pod has, which is this process. */
async function handedOut(): Promise<Target> {
  const volume = createClaimServer(new FolderTarget(folder), keys);
  volumes.push(volume);
  const port = await listenOn(volume, '127.0.0.1', 0);
  return new ClaimTarget({ name: 'nightly', folder: '/in/it', host: '127.0.0.1', port }, keys);
}

const targets: Record<string, () => Promise<Target>> = {
  folder: () => openTarget({ folder }),
  volume: handedOut,
  S3: () => openTarget({ s3: { bucket: 'acme', prefix: 'kvorum', region: '', endpoint: server.endpoint } }),
};

describe.each(Object.entries(targets))('%s', (_name, open) => targetCases(open, () => folder));

describe('a folder', () => {
  it('is for the eyes of its owner alone, and shows no half file', async () => {
    const target = await openTarget({ folder: path.join(folder, 'new') });
    await target.put('a/b', Buffer.from('x'));
    expect(statSync(path.join(folder, 'new/a/b')).mode & 0o777).toBe(0o600);
    expect(statSync(path.join(folder, 'new')).mode & 0o777).toBe(0o700);
    expect(readdirSync(path.join(folder, 'new/a'))).toEqual(['b']);
  });

  it('lets no name out of it', async () => {
    const target = await openTarget({ folder });
    for (const name of ['../x', 'a/../../x', '/x', 'a//x', ''])
      await expect(target.put(name, Buffer.from('x'))).rejects.toMatchObject({ kind: 'refused' });
  });

  it('says what a person has to put right, and tries no longer', async () => {
    writeFileSync(path.join(folder, 'file'), '');
    const target = await openTarget({ folder: path.join(folder, 'file') });
    await expect(putChecked(target, 'x', Buffer.from('x'))).rejects.toMatchObject({ kind: 'refused' });
  });
});

describe('a volume', () => {
  it('is handed out to who has the key of the cluster, and to nobody else', async () => {
    const target = await handedOut();
    await target.put('a', Buffer.from('content'));
    expect(readdirSync(path.join(folder, 'in/it'))).toEqual(['a']);
    const { port } = volumes[0]?.address() as AddressInfo;
    await expect(fetch(`http://127.0.0.1:${port}/in/it/a`)).rejects.toThrow();
    const foreign = new ClusterKeys();
    foreign.replace(newKeyLine(), 'this test');
    const socket = dial({ host: '127.0.0.1', port }, foreign.forAttempt(0));
    await expect(once(socket, 'secureConnect')).rejects.toThrow('does not take this cluster’s key');
  });

  it('writes down what it is sent as it comes, and lets go of what is cut off', async () => {
    await handedOut();
    const { port } = volumes[0]?.address() as AddressInfo;
    const sending = request({
      ...{ method: 'PUT', path: '/a', headers: { 'Content-Length': 2_000_000 } },
      createConnection: () => dial({ host: '127.0.0.1', port }, keys.forAttempt(0)),
    });
    sending.on('error', () => undefined);
    sending.write(Buffer.alloc(1_000_000));
    // What is listed may be gone by the time it is looked at.
    const bytesOf = (name: string) => statSync(path.join(folder, name), { throwIfNoEntry: false })?.size;
    const bytesThere = () =>
      readdirSync(folder)
        .map(bytesOf)
        .filter((bytes) => bytes !== undefined);
    while ((bytesThere()[0] ?? 0) < 1_000_000) await nextTurn();
    expect(readdirSync(folder)).not.toContain('a');
    sending.destroy();
    while (bytesThere().length > 0) await nextTurn();
  });

  it('hears to its end what it cannot take, and says why', async () => {
    const target = await handedOut();
    writeFileSync(path.join(folder, 'in'), 'a file where a folder has to be');
    const large = Buffer.alloc(8_000_000);
    await expect(target.put('a', large)).rejects.toMatchObject({
      kind: 'refused',
      message: expect.stringContaining('cannot be written'),
    });
  });

  it('lets no name out of it', async () => {
    const target = await handedOut();
    await expect(target.put('../../x', Buffer.from('x'))).rejects.toMatchObject({ kind: 'refused' });
  });

  it('says what is missing where a worker has no key', () => {
    expect(() => inheritedClusterKeys({})).toThrow('requires the cluster key');
  });
});

describe('a bucket', () => {
  const open = targets.S3 as () => Promise<Target>;

  it('is tried again while it is busy', async () => {
    const target = await open();
    server.faults.busy = 2;
    await putChecked(target, 'a', Buffer.from('x'));
    expect((await readWhole(target, 'a')).toString()).toBe('x');
  });

  it('is believed only when it gives back what it was given', async () => {
    const target = await open();
    server.faults.lying = 1;
    server.requests = 0;
    await putChecked(target, 'a', Buffer.from('content'));
    expect((await readWhole(target, 'a')).toString()).toBe('content');
    expect(server.requests).toBe(5);
  });

  it('an answer that is cut off is no content', async () => {
    const target = await open();
    await target.put('a', Buffer.from('a long content'));
    server.faults.cut = 1;
    await expect(readWhole(target, 'a')).rejects.toMatchObject({ kind: 'unreachable' });
  });

  it('that refuses the credentials is not asked for long', async () => {
    const target = await open();
    server.accessKey = 'another';
    await expect(putChecked(target, 'a', Buffer.from('x'))).rejects.toMatchObject({ kind: 'refused' });
    server.accessKey = 'test-key';
  });

  it('is asked with new credentials once there are some, over the connection that there is', async () => {
    const bucket = await S3Server.start();
    process.env[credentialsVariable] = folder;
    writeFileSync(path.join(folder, 'AWS_ACCESS_KEY_ID'), 'test-key\n');
    const place = { bucket: 'acme', prefix: '', region: '', endpoint: bucket.endpoint };
    const target = await openTarget({ s3: place });
    await target.put('a', Buffer.from('x'));
    bucket.accessKey = 'another';
    await expect(target.put('a', Buffer.from('x'))).rejects.toMatchObject({ kind: 'refused' });
    writeFileSync(path.join(folder, 'AWS_ACCESS_KEY_ID'), 'another\n');
    await expect(target.put('a', Buffer.from('x'))).rejects.toMatchObject({ kind: 'refused' });
    await target.put('a', Buffer.from('x'));
    expect(await bucket.connections()).toBe(1);
    bucket.close();
    Reflect.deleteProperty(process.env, credentialsVariable);
  });
});
