/**
 * Counts fsync calls per process during sequential writes, to verify that the compared systems provide the
 * same durability. Uses strace, which slows the system down, so it runs separately from other measurements.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { sleep } from './timing.js';
import { killOnExit } from './process-group.js';
import { threadIds } from './procfs.js';

const syncCalls = ['fsync', 'fdatasync', 'sync_file_range', 'msync'];
const writes = 200;

/**
 * Returns the sync calls per write for each process that made any, in descending order. Returns null if
 * strace is missing or not permitted to attach.
 */
export async function countFsyncs(
  pids: readonly number[],
  traceFile: string,
  write: (index: number) => Promise<void>,
): Promise<number[] | null> {
  if (spawnSync('strace', ['-V'], { stdio: 'ignore' }).status !== 0) return null;
  const pidByThread = new Map(pids.flatMap((pid) => threadIds(pid).map((tid) => [tid, pid] as const)));
  const targets = pids.flatMap((pid) => ['-p', String(pid)]);
  const args = ['-f', '-q', '-e', `trace=${syncCalls.join()}`, '-o', traceFile, ...targets];
  const tracer = killOnExit(spawn('strace', args, { stdio: 'ignore' }));
  const exited = once(tracer, 'exit');
  await sleep(1);
  if (tracer.exitCode !== null) return null;
  for (let index = 0; index < writes; index += 1) await write(index);
  // Writes do not wait for the third replica, so allow time for its syncs to be counted.
  await sleep(0.5);
  tracer.kill('SIGINT');
  await exited;
  return countByProcess(readFileSync(traceFile, 'utf8'), pidByThread).map((count) => count / writes);
}

/**
 * Counts sync calls per process in strace output, in descending order. Lines have the form "thread call(…) =
 * 0". "resumed" continuation lines are ignored.
 */
export function countByProcess(trace: string, pidByThread: ReadonlyMap<number, number>): number[] {
  const counts = new Map<number, number>();
  for (const [, thread] of trace.matchAll(new RegExp(`^(\\d+) +(?:${syncCalls.join('|')})\\(`, 'gm'))) {
    const pid = pidByThread.get(Number(thread)) ?? Number(thread);
    counts.set(pid, (counts.get(pid) ?? 0) + 1);
  }
  return [...counts.values()].sort((a, b) => b - a);
}
