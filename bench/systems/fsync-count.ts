/**
 * Counts fsync calls per process during sequential writes, to verify that the compared systems provide the
 * same durability. Uses strace, which slows the system down, so it runs separately from other measurements.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { ProcessGroup } from './process-group.js';

export interface FsyncCount {
  writes: number;
  /** Sync calls per write for each process that made any, in descending order. */
  perWrite: number[];
}

const traced = 'trace=fsync,fdatasync,sync_file_range,msync';

/** Counts sync calls during `writes` writes. Returns null if strace is missing or not permitted to attach. */
export async function countFsyncs(
  processes: ProcessGroup,
  writes: number,
  write: (index: number) => Promise<void>,
): Promise<FsyncCount | null> {
  if (spawnSync('strace', ['-V'], { stdio: 'ignore' }).status !== 0) return null;
  const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-fsyncs-'));
  try {
    const pids = processes.pids();
    const threads = new Map(pids.flatMap((pid) => threadsOf(pid).map((thread) => [thread, pid] as const)));
    const output = path.join(folder, 'trace');
    const tracer = spawn(
      'strace',
      ['-f', '-q', '-e', traced, '-o', output, ...pids.flatMap((pid) => ['-p', String(pid)])],
      {
        stdio: 'ignore',
      },
    );
    const ended = new Promise((resolve) => tracer.once('exit', resolve));
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    if (tracer.exitCode !== null) return null;
    for (let index = 0; index < writes; index += 1) await write(index);
    // Writes do not wait for the third replica, so allow time for its syncs to be counted.
    await new Promise((resolve) => setTimeout(resolve, 500));
    tracer.kill('SIGINT');
    await ended;
    return {
      writes,
      perWrite: perProcess(readFileSync(output, 'utf8'), threads).map((count) => count / writes),
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Counts sync calls per process in strace output, in descending order. Lines have the form "thread call(…) =
 * 0". "resumed" continuation lines are ignored.
 */
export function perProcess(trace: string, processOfThread: ReadonlyMap<number, number>): number[] {
  const counts = new Map<number, number>();
  for (const [, thread] of trace.matchAll(/^(\d+) +(?:fsync|fdatasync|sync_file_range|msync)\(/gm)) {
    const pid = processOfThread.get(Number(thread)) ?? Number(thread);
    counts.set(pid, (counts.get(pid) ?? 0) + 1);
  }
  return [...counts.values()].sort((a, b) => b - a);
}

function threadsOf(pid: number): number[] {
  return readdirSync(`/proc/${pid}/task`).map(Number);
}
