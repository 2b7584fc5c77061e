/**
 * Manages the deployment ID of a local cluster. The ID distinguishes a data directory from its copies, so
 * that processes started from a copy cannot join the original cluster.
 *
 * The file that stores the ID also records its own path, inode and creation time. If these no longer match at
 * startup, the directory was copied, restored or moved, and gets a new ID.
 */
import { closeSync, fstatSync, fsyncSync, openSync, writeSync, statSync } from 'node:fs';
import path from 'node:path';
import { readJsonFile } from '../../platform/data-directory.js';
import { randomId } from '../../platform/random.js';

interface DeploymentRecord {
  home: string;
  path: string;
  inode: string;
  /**
   * The file's creation time in nanoseconds since the Unix epoch; '' if the file system does not record it.
   */
  bornAt: string;
}

const recordFile = 'home.json';

/**
 * Returns the directory's deployment ID, generating one if needed. The directory must exist and be locked.
 */
export function ensureDeploymentId(directory: string): string {
  const file = path.join(path.resolve(directory), recordFile);
  const record: Partial<DeploymentRecord> = readJsonFile(file) ?? {};
  const { home } = record;
  // A missing or invalid file also gets a new ID.
  return typeof home === 'string' && home !== '' && isOriginal(file, record)
    ? home
    : createDeploymentId(file);
}

function isOriginal(file: string, record: Partial<DeploymentRecord>): boolean {
  const { ino, birthtimeNs } = statSync(file, { bigint: true });
  const isSameFile = record.path === file && record.inode === String(ino);
  return isSameFile && (record.bornAt === '' || record.bornAt === String(birthtimeNs));
}

function createDeploymentId(file: string): string {
  const home = randomId();
  const descriptor = openSync(file, 'w');
  try {
    const write = (bornAt: string) => {
      const { ino } = fstatSync(descriptor, { bigint: true });
      const record: DeploymentRecord = { home, path: file, inode: String(ino), bornAt };
      // Pad with spaces, so that a shorter rewrite leaves no remains of the previous content.
      writeSync(descriptor, JSON.stringify(record).padEnd(1_024), 0);
    };
    const readBirthTime = () => String(fstatSync(descriptor, { bigint: true }).birthtimeNs);
    const bornAt = readBirthTime();
    write(bornAt);
    // Some file systems have no creation time and report the time of the last change instead.
    if (readBirthTime() !== bornAt) write('');
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
  return home;
}
