// Serializes the builds of one clone. Every `npm start`, `npx kvorum` and `npx jest` may start a build.
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** Contains the ID of the process that is building. */
const lockFile = 'dist/.building';
/** An older lock is abandoned even if its process ID exists, because IDs are reused. */
const maxBuildMs = 120_000;
const pollIntervalMs = 50;

/** Returns whether a build is running or was interrupted, so that output files may be incomplete. */
export function isBuildUnfinished(root) {
  return existsSync(path.join(root, lockFile));
}

/**
 * Waits for other builds to finish, and then runs `build` exclusively.
 *
 * @param onInterrupted - Called before the lock of an interrupted build is removed.
 */
export async function withBuildLock(root, build, onInterrupted) {
  const file = path.join(root, lockFile);
  mkdirSync(path.dirname(file), { recursive: true });
  while (!tryLock(file)) {
    if (isAbandoned(file)) {
      onInterrupted();
      rmSync(file, { force: true });
    }
    await sleep(pollIntervalMs);
  }
  try {
    await build();
  } finally {
    rmSync(file, { force: true });
  }
}

function tryLock(file) {
  try {
    writeFileSync(file, String(process.pid), { flag: 'wx' });
    return true;
  } catch (error) {
    if (error.code === 'EEXIST') return false;
    throw error;
  }
}

function isAbandoned(file) {
  try {
    if (Date.now() - statSync(file).mtimeMs > maxBuildMs) return true;
    // The file is empty until its creator has written the ID.
    const pid = Number(readFileSync(file, 'utf8'));
    if (pid > 0) process.kill(pid, 0);
    return pid === process.pid;
  } catch (error) {
    return error.code === 'ESRCH';
  }
}
