/**
 * The deployment ID of a local cluster, which identifies one particular data directory. It is stored in a
 * file together with that file's path, inode and creation time. A directory that was copied, restored or
 * moved therefore gets a new ID at its next start, and its processes cannot join the original cluster.
 */
import { closeSync, fstatSync, fsyncSync, openSync, readFileSync, writeSync } from 'node:fs';
import path from 'node:path';
import { randomId } from '../../platform/random.js';

interface HomeNote {
  home: string;
  path: string;
  inode: string;
  /**
   * The file's creation time in nanoseconds since the Unix epoch; '' if the file system does not record it.
   */
  bornAt: string;
}

const homeFile = 'home.json';

/**
 * Returns the directory's deployment ID, generating one if needed. The directory must exist and be locked.
 */
export function ensureDeploymentId(folder: string): string {
  const file = path.join(path.resolve(folder), homeFile);
  const found = readNote(file);
  return found !== null && isOriginal(file, found) ? found.home : settle(file);
}

/** Returns null if the file is missing or invalid. Generating a new deployment ID is harmless. */
function readNote(file: string): HomeNote | null {
  try {
    const note = JSON.parse(readFileSync(file, 'utf8')) as Partial<HomeNote> | null;
    const { home, path: at, inode, bornAt } = note ?? {};
    const isWhole = [home, at, inode, bornAt].every((field) => typeof field === 'string') && home !== '';
    return isWhole ? (note as HomeNote) : null;
  } catch {
    return null;
  }
}

function isOriginal(file: string, note: HomeNote): boolean {
  const descriptor = openSync(file, 'r');
  try {
    const { ino, birthtimeNs } = fstatSync(descriptor, { bigint: true });
    const isSameFile = note.path === file && note.inode === String(ino);
    return isSameFile && (note.bornAt === '' || note.bornAt === String(birthtimeNs));
  } finally {
    closeSync(descriptor);
  }
}

function settle(file: string): string {
  const home = randomId();
  const descriptor = openSync(file, 'w');
  try {
    const write = (bornAt: string) => {
      const { ino } = fstatSync(descriptor, { bigint: true });
      const note: HomeNote = { home, path: file, inode: String(ino), bornAt };
      // Pad with spaces, so that a shorter rewrite leaves no remains of the previous content.
      writeSync(descriptor, JSON.stringify(note).padEnd(1_024), 0);
    };
    const born = () => String(fstatSync(descriptor, { bigint: true }).birthtimeNs);
    const bornAt = born();
    write(bornAt);
    // Some file systems have no creation time and report the time of the last change instead.
    if (born() !== bornAt) write('');
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
  return home;
}
