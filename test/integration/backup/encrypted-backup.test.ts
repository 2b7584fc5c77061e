/** Tests encrypted backups: what requires the private key, and what remains possible without it. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { afterEach, expect, it } from '@jest/globals';
import { BackupCatalog } from '../../../backup/read/backup-catalog.js';
import { BackupReader } from '../../../backup/read/backup-reader.js';
import { findBackups } from '../../support/backup-listing.js';
import { loadEncryptionKeys, withBackupEncryption } from '../../../backup/targets/encrypted-target.js';
import { publishManifest } from '../../../backup/format/publish-manifest.js';
import { pruneBackups } from '../../../backup/retention/prune-backups.js';
import type { BackupTarget } from '../../../backup/targets/target.js';
import { verifyTarget } from '../../../backup/verify/verify-target.js';
import { generateAgeKeyPair } from '../../../platform/age-encryption.js';
import { BackupHarness } from './backup-harness.js';
import { textOf } from '../local-store/entries.js';
import { testKeyPair } from '../../support/age-key-pair.js';
import { encodeManifest } from '../../../core/backup/manifest.js';

const opened: BackupHarness[] = [];
afterEach(() => opened.splice(0).forEach((source) => source.close()));

/** Creates an encrypted backup with `users/42` in its rows and `orders/7` in its log tail. */
async function encryptedBackup(): Promise<BackupHarness> {
  const source = new BackupHarness(undefined, [testKeyPair.recipient]);
  opened.push(source);
  source.write(0, { key: 'users/42', value: 'Ada Lovelace' });
  source.apply(0);
  source.write(0, { key: 'orders/7', value: 'a secret' });
  source.run.handleCommand({ type: 'archive', run: 'r', target: '', directory: '', id: '', partitions: [0] });
  await source.report('archived');
  source.run.handleCommand({ type: 'finish', run: 'r', round: 1, items: [{ partition: 0, seq: 2 }] });
  const [finished] = await source.report('finished');
  const manifest = source.manifest(new Map([[0, 2]]), finished?.files ?? []);
  const content = encodeManifest(manifest, crc32);
  expect(await publishManifest(source.target, source.backupDirectory, content)).toBe('');
  return source;
}

/** Returns the same target, opened with the given private key. */
function seenWith(source: BackupHarness, identity: string): BackupTarget {
  return withBackupEncryption(source.target, loadEncryptionKeys([], { KVORUM_BACKUP_IDENTITY: identity }));
}

it('an encrypted backup can be decrypted with a private key given as text, as a file or as a mounted Secret', async () => {
  const source = await encryptedBackup();
  const file = path.join(source.directory, 'key.txt');
  writeFileSync(file, `# public key: ${testKeyPair.recipient}\n${testKeyPair.identity}\n`);
  const secret = path.join(source.directory, 'secret');
  const { mkdirSync } = await import('node:fs');
  mkdirSync(path.join(secret, '..data'), { recursive: true });
  writeFileSync(path.join(secret, 'key'), testKeyPair.identity);
  for (const identity of [testKeyPair.identity, file, secret]) {
    const target = seenWith(source, identity);
    const reader = await BackupReader.open(target, source.backupDirectory, source.directory);
    const restored = await reader.partition(0);
    expect([...restored.rows()].map(({ key }) => textOf(key)).sort()).toEqual(['orders/7', 'users/42']);
    restored.close();
    await reader.close();
  }
});

it('the files of an encrypted backup contain no stored keys or values in plaintext', async () => {
  const source = await encryptedBackup();
  const directory = path.join(source.target.description, source.backupDirectory);
  const names = readdirSync(directory).sort();
  expect(names.filter((name) => !name.endsWith('.sqlite.gz.age'))).toEqual(['manifest.json']);
  for (const name of names) {
    const text = readFileSync(path.join(directory, name), 'latin1');
    expect(text).not.toMatch(/users\/4|orders|Lovelace|secret/);
    if (name !== 'manifest.json') expect(text).toMatch(/^age-encryption\.org\/v1\n/);
  }
  const order = { run: 'r', directory: 'c/life', wallMs: Date.now(), busy: '', keep: null, logMs: null };
  expect(await pruneBackups(source.target, order)).toMatchObject({
    reason: '',
    backups: [{ outcome: 'good' }],
  });
});

it('restoring an encrypted backup fails up front if the private key is missing or wrong', async () => {
  const source = await encryptedBackup();
  const { found } = await findBackups(source.target);
  const [backup] = found;
  if (backup === undefined) throw new Error('there is no backup');
  const checkKeys = async (target: BackupTarget) =>
    (await BackupCatalog.open(target)).checkKeys({ backup, restorePoint: null });
  await expect(checkKeys(source.target)).rejects.toMatchObject({ kind: 'refused' });
  const outsider = seenWith(source, (await generateAgeKeyPair()).identity);
  await expect(checkKeys(outsider)).rejects.toThrow('does not match any recipient');
  await checkKeys(seenWith(source, testKeyPair.identity));
  expect(() => seenWith(source, '/nowhere/key.txt')).toThrow('decryption key (KVORUM_BACKUP_IDENTITY)');
  expect(() => loadEncryptionKeys(['age1mistyped'], {})).toThrow('is not a valid age public key');
});

it('the file integrity of an encrypted backup can be verified without the private key, and its contents with it', async () => {
  const source = await encryptedBackup();
  const [backup] = (await findBackups(source.target)).found;
  if (backup === undefined) throw new Error('there is no backup');
  const reading = seenWith(source, testKeyPair.identity);
  const keys: (number | null)[] = [];
  const options = { store: '', backup: '', all: false, workDirectory: source.directory };
  for (const target of [source.target, reading])
    await verifyTarget(target, { ...options, onVerified: (verified) => keys.push(verified.keys) });
  expect(keys).toEqual([null, 2]);
  const { name = '' } = backup.manifest.files[0] ?? {};
  const file = path.join(source.target.description, source.backupDirectory, name);
  const changed = readFileSync(file);
  changed[changed.length - 1] = 255 - (changed.at(-1) ?? 0);
  writeFileSync(file, changed);
  for (const target of [source.target, reading])
    expect((await verifyTarget(target, options)).problems).toEqual([expect.stringContaining(name)]);
});
