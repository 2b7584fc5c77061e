/** Reads the CPU time of each worker thread from /proc. */
import { readdirSync, readFileSync } from 'node:fs';

/** CPU time in microseconds and thread count by thread name, summed over all processes. */
export type ThreadTimes = Map<string, { userAndSystem: number; threads: number }>;

interface KnownThread {
  pid: number;
  name: string;
  tid: number;
}

/** Lists the threads that `recorder.ts` has registered in `folder`. */
function knownThreads(folder: string): KnownThread[] {
  return readdirSync(folder).flatMap((file) => {
    const [, pid, name = '', tid] = /^(\d+)-(.+)-(\d+)\.tid$/.exec(file) ?? [];
    return pid === undefined ? [] : [{ pid: Number(pid), name, tid: Number(tid) }];
  });
}

/** Returns a thread's cumulative CPU time in nanoseconds, or 0 if it has exited. */
function threadNanos(pid: number, tid: number): number {
  try {
    return Number(readFileSync(`/proc/${pid}/task/${tid}/schedstat`, 'utf8').split(' ')[0]);
  } catch {
    return 0;
  }
}

/** Returns cumulative CPU times. V8 and libuv threads have no recorder and are summed as `others`. */
export function threadTimes(folder: string, pids: readonly number[]): ThreadTimes {
  const names = new Map(knownThreads(folder).map(({ pid, tid, name }) => [`${pid}/${tid}`, name]));
  const times: ThreadTimes = new Map();
  for (const pid of pids) {
    for (const tid of readdirSync(`/proc/${pid}/task`)) {
      const name = names.get(`${pid}/${tid}`) ?? 'others';
      const held = times.get(name) ?? { userAndSystem: 0, threads: 0 };
      held.userAndSystem += threadNanos(pid, Number(tid)) / 1_000;
      held.threads += 1;
      times.set(name, held);
    }
  }
  return times;
}

export function difference(before: ThreadTimes, after: ThreadTimes): ThreadTimes {
  return new Map(
    [...after].map(([name, { userAndSystem, threads }]) => {
      const earlier = before.get(name)?.userAndSystem ?? 0;
      return [name, { userAndSystem: Math.max(0, userAndSystem - earlier), threads }];
    }),
  );
}
