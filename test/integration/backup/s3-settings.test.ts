/** Tests how an S3 backup target handles rotated credentials and prefixes with redundant slashes. */
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { openTarget } from '../../../backup/targets/open-target.js';
import { readEntireFile } from '../../../backup/targets/target.js';
import { backupCredentialsVariable } from '../../../platform/configuration/backup-decryption-key-setting.js';
import { S3Server } from '../../support/s3-server.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';

const given = { ...process.env };
const content = Buffer.from('x');
let directory = '';
let server: S3Server;

const specOf = (prefix = '') => ({ s3: { bucket: 'acme', prefix, region: '', endpoint: server.endpoint } });
const write = (name: string, text: string) => writeFileSync(path.join(directory, name), `${text}\n`);

beforeEach(async () => {
  server = await S3Server.start();
  directory = createTempDirectory();
  process.env = { ...given, [backupCredentialsVariable]: directory };
  write('AWS_ACCESS_KEY_ID', 'test-key');
  write('AWS_SECRET_ACCESS_KEY', 'secret');
});
afterEach(() => {
  server.close();
  removeTempDirectory(directory);
  process.env = given;
});

describe('S3 credentials', () => {
  it('are reloaded after a rejection, over the same connection', async () => {
    const target = await openTarget(specOf());
    await target.put('a', content);
    server.accessKey = 'another';
    await expect(target.put('b', content)).rejects.toMatchObject({ kind: 'refused' });
    write('AWS_ACCESS_KEY_ID', 'another');
    await target.put('b', content);
    expect(await server.connections()).toBe(1);
  });

  it.each([
    ['replaced', () => write('AWS_SESSION_TOKEN', 'second')],
    ['removed', () => rmSync(path.join(directory, 'AWS_SESSION_TOKEN'))],
  ])('keep working when an expired session token has been %s', async (_title, rotate) => {
    write('AWS_SESSION_TOKEN', (server.sessionToken = 'first'));
    const target = await openTarget(specOf());
    await target.put('a', content);
    server.sessionToken = 'second';
    rotate();
    expect(await readEntireFile(target, 'a')).toEqual(content);
  });

  it('are also reloaded from the shared credentials file', async () => {
    process.env = {
      ...given,
      AWS_PROFILE: 'kv',
      AWS_SHARED_CREDENTIALS_FILE: path.join(directory, 'shared'),
    };
    const issue = (token: string) => {
      server.sessionToken = token;
      write(
        'shared',
        `[kv]\naws_access_key_id=test-key\naws_secret_access_key=s\naws_session_token=${token}`,
      );
    };
    issue('first');
    const target = await openTarget(specOf());
    await target.put('a', content);
    issue('second');
    expect(await readEntireFile(target, 'a')).toEqual(content);
  });
});

describe('an S3 prefix with redundant slashes', () => {
  it.each(['one/two/', '/one/two', 'one//two', './one/two//'])('is normalized: %s', async (prefix) => {
    for (const isStrict of [false, true]) {
      server.objects.clear();
      server.rejectsEmptySegments = isStrict;
      await (await openTarget(specOf(prefix))).put('a', content);
      expect([...server.objects.keys()]).toEqual(['acme/one/two/a']);
    }
  });
});
