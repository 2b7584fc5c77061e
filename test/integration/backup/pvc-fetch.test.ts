/**
 * Tests how a test restore fetches a backup from a PVC. The server runs in its own process and shares only
 * the cluster key.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { expect, it } from '@jest/globals';
import { BackupCatalog } from '../../../backup/read/backup-catalog.js';
import { BackupReader } from '../../../backup/read/backup-reader.js';
import { copyRecoveryPoint } from '../../../backup/read/copy-recovery-point.js';
import { PvcTarget, loadClusterKeysFromEnv } from '../../../backup/targets/pvc-target.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { generateClusterKey } from '../../../platform/stream/cluster-keys.js';
import { textOf } from '../local-store/entries.js';
import { LogArchiveHarness } from './log-archive-harness.js';

const server = path.resolve(import.meta.dirname, '../../../node/backup/claim-program.js');

it('a test restore copies a backup from a PVC to a local directory', async () => {
  const logged = new LogArchiveHarness(1e6);
  const { source } = logged;
  const keyFile = path.join(source.directory, 'cluster.key');
  writeFileSync(keyFile, generateClusterKey());
  const env = { KVORUM_CLUSTER_KEY_FILE: keyFile };
  const listening = ['--host', '127.0.0.1', '--port', '0', '--log-format', 'json'];
  const volume = spawn(process.execPath, [server, '--folder', source.target.description, ...listening], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env,
  });
  try {
    source.write(0, { key: 'users/42' });
    source.apply(0);
    source.write(0, { key: 'users/43' });
    await logged.backUp();
    const [line] = (await once(createInterface(volume.stdout), 'line')) as [string];
    const { port } = JSON.parse(line) as { port: number };
    const claim = { name: 'nightly', folder: '/', host: '127.0.0.1', port };
    const copy = path.join(source.directory, 'copy');
    const backup = path.basename(source.backupDirectory);
    const catalog = await BackupCatalog.open(new PvcTarget(claim, loadClusterKeysFromEnv(env)));
    await copyRecoveryPoint(catalog, { store: 'c', backup }, new DirectoryTarget(copy));
    const reader = await BackupReader.open(
      new DirectoryTarget(copy),
      source.backupDirectory,
      source.directory,
    );
    const restored = await reader.partition(0);
    expect([...restored.rows()].map(({ key }) => textOf(key))).toEqual(['users/42', 'users/43']);
    restored.close();
    await reader.close();
  } finally {
    volume.kill('SIGKILL');
    logged.close();
  }
});
