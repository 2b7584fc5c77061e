/**
 * Identifies other processes that have locked a database file, such as a writing `sqlite3` shell, so that the
 * worker can log them while it waits. This works only on Linux.
 */
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';

/** SQLite busy timeout: how long a connection waits for another process before it reports a locked file. */
export const busyTimeoutMs = 500;
const reportIntervalMs = 10_000;

/** Captures type, PID and inode from a line such as `1: POSIX  ADVISORY  WRITE 4711 08:01:393229 120 120`. */
const lockLine = /^\d+: \S+ +\S+ +(READ|WRITE) +(\d+) \S+:(\d+) /gm;

/**
 * Describes the other processes that hold locks on a database file or its `-wal` and `-shm` files. If any
 * holds a write lock, only those are listed. Returns '' if there are none or they cannot be determined.
 */
export function describeLockHolders(file: string): string {
  try {
    const inodes = ['', '-wal', '-shm'].map((end) =>
      String(statSync(`${file}${end}`, { bigint: true, throwIfNoEntry: false })?.ino ?? ''),
    );
    const locks = [...readFileSync('/proc/locks', 'utf8').matchAll(lockLine)]
      .map(([, type = '', pid = '', inode = '']) => ({ type, pid, inode }))
      .filter(({ pid, inode }) => inodes.includes(inode) && pid !== String(process.pid));
    const writing = locks.filter(({ type }) => type === 'WRITE');
    const pids = new Set((writing.length > 0 ? writing : locks).map(({ pid }) => pid));
    return [...pids].map((pid) => `${readProcessName(pid)} (process ${pid})`).join(', ');
  } catch {
    return '';
  }
}

function readProcessName(pid: string): string {
  return readFileSync(`/proc/${pid}/comm`, 'utf8').trim();
}

/**
 * The kind of lock that another process holds on a database file. `written` is a write lock, which blocks
 * this worker's writes. `read` is a read lock: writes still succeed, but SQLite's WAL grows until the lock is
 * released.
 */
export type FileLockReason = 'written' | 'read';

export interface LockedFile {
  file: string;
  reason: FileLockReason;
  /** Process names and PIDs, or '' if unknown. */
  holders: string;
}

/** Reports files that another process has locked, at most once per `reportIntervalMs` for each file. */
export class FileLockReporter {
  private readonly reportedAt = new Map<string, number>();

  constructor(private readonly onLocked: (locked: LockedFile) => void) {}

  readonly report = (file: string, reason: FileLockReason): void => {
    const now = performance.now();
    if (now - (this.reportedAt.get(file) ?? -Infinity) < reportIntervalMs) return;
    const holders = describeLockHolders(file);
    // The reader may be this process.
    if (reason === 'read' && holders === '') return;
    this.reportedAt.set(file, now);
    this.onLocked({ file: path.basename(file), reason, holders });
  };
}
