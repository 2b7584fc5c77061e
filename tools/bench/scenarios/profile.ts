/**
 * Applies one workload and breaks down worker CPU time per operation: by thread from kernel accounting, and by
 * module and function from the V8 profiler. With `--row idle`, profiles an idle cluster and reports per second.
 */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import type { Profiler, Runtime } from 'node:inspector';
import path from 'node:path';
import type { Workload } from '../comparison/workload.js';
import { workloadBenchmarks } from '../comparison/workloads.js';
import { sleep } from '../harness/timing.js';
import { increase, scrape } from '../harness/metrics.js';
import { readProcFile, threadIds } from '../harness/procfs.js';
import { defineScenario, duration, integer, text } from '../harness/scenario.js';
import { sum } from '../harness/statistics.js';
import type { Row } from '../report/table.js';
import { ClientProcess } from '../systems/client-process.js';
import { kvorumApi } from '../systems/kvorum-api.js';
import { Cluster } from '../systems/kvorum.js';

/** CPU time in microseconds, by thread, module or function. */
type CpuTimes = Map<string, number>;

/** Name for the V8 and libuv threads, which do not load the profiler hook. */
const otherThreads = 'other';
/** Time allowed for the profilers to start or to write their profiles. */
const profilerSeconds = 3;

/** Counts each second as one operation. */
const idle: Workload = {
  writes: false,
  run: (_subject, { seconds }) => sleep(seconds).then(() => ({ value: 1, failed: 0, firstError: null })),
};
const rows = [{ id: 'idle', workload: idle }, ...workloadBenchmarks.filter(({ unit }) => unit === 'ops/s')];
const rowNames = rows.map(({ id }) => id).join(', ');

function parseRow(name: string): Workload {
  const row = rows.find(({ id }) => id === name);
  if (row === undefined) throw new Error(`Unknown benchmark ${name}. Expected ${rowNames}.`);
  return row.workload;
}

export const profile = defineScenario({
  name: 'profile',
  summary: 'worker CPU time per operation, by thread, module and function',
  options: {
    row: { help: `benchmark to profile: ${rowNames}`, defaultText: 'put-64', parse: parseRow },
    workers: integer('number of workers', 3, 3),
    duration: duration('duration of each measurement', '5s'),
    warmUp: duration('warm-up with the same load', '10s'),
    keys: integer('number of keys in each small key set', 20_000, 2_000),
    largeKeys: integer('number of keys in the large key set, which YCSB uses', 1_000_000, 2_000),
    top: integer('maximum number of rows per table', 16),
    profileDir: text('keep the V8 profiles in this directory, for Chrome DevTools'),
  },
  async run(options, harness) {
    const directory = path.resolve(options.profileDir || harness.path('profiles'));
    mkdirSync(directory, { recursive: true });
    const hook = new URL('../programs/profiler-hook.js', import.meta.url);
    const env = { NODE_OPTIONS: `--import=${hook.href}`, PROFILE_DIRECTORY: directory };
    const cluster = await Cluster.start(harness, { env, args: ['--workers', String(options.workers)] });
    const { workers, controllerPid, urls } = cluster;
    const { row: workload, keys, largeKeys } = options;
    const isIdle = workload === idle;
    const pids = [...workers.map(({ pid }) => pid), ...(isIdle ? [controllerPid] : [])];
    const subject = { api: kvorumApi(cluster), library: new ClientProcess('kvorum', urls), keys, largeKeys };
    /** Applies the load and returns the number of operations. */
    const applyLoad = async (seconds: number) =>
      (await workload.run(subject, { seconds, leadInSeconds: 0 })).value * seconds;
    const toggleProfilers = async () => {
      for (const pid of pids) process.kill(pid, 'SIGUSR2');
      await sleep(profilerSeconds);
    };

    await workload.preload?.(subject);
    await applyLoad(options.warmUp);
    // Measure thread times before starting the profilers, which add overhead.
    const [metricsBefore, threadsBefore] = [await scrape(urls), threadTimes(directory, pids)];
    const operations = await applyLoad(options.duration);
    const threads = threadTimes(directory, pids);
    for (const [name, micros] of threadsBefore) add(threads, name, -micros);
    const batching = batchingRow(metricsBefore, await scrape(urls), operations);
    await toggleProfilers();
    const profiledOperations = await applyLoad(options.duration);
    await toggleProfilers();
    subject.library.close();

    const unit = isIdle ? 'second' : 'operation';
    const table = (title: string, column: string, times: CpuTimes, count: number) => ({
      title,
      rows: [
        ['total', sum(times.values())] as const,
        ...[...times].sort(([, a], [, b]) => b - a).slice(0, options.top),
      ].map(([name, micros]) => ({ [column]: name, [`µs per ${unit}`]: micros / count })),
    });
    const profiles = [...threads.keys()]
      .filter((thread) => thread !== otherThreads)
      .flatMap((thread) => {
        const { modules, functions } = aggregateProfiles(directory, thread, pids);
        return [
          table(`Thread ${thread}, by module`, 'module', modules, profiledOperations),
          table(`Thread ${thread}, by function`, 'function', functions, profiledOperations),
        ];
      });
    const byThread = table('CPU time by thread', 'thread', threads, operations);
    return { tables: [{ title: `Batching per ${unit}`, rows: [batching] }, byThread, ...profiles] };
  },
});

/**
 * Measures batching efficiency between two scrapes. Each event loop flush and log commit has a fixed cost that
 * is amortized over the operations in it.
 */
export function batchingRow(before: string, after: string, operations: number): Row {
  const total = (name: string) => sum(increase(before, after, name).values());
  const commits = total('kvorum_log_commit_entries_count');
  return {
    'event loop flushes': total('kvorum_event_loop_flushes_total') / operations,
    commits: commits / operations,
    'entries per commit': total('kvorum_log_commit_entries_sum') / Math.max(1, commits),
  };
}

function add(times: CpuTimes, name: string, micros: number): void {
  times.set(name, (times.get(name) ?? 0) + micros);
}

/** Lists the files with the given extension that the profiler hook has written for `pids`. */
function hookFiles(directory: string, extension: string, pids: number[]) {
  return readdirSync(directory).flatMap((file) => {
    const [, pid, thread = '', tid] = new RegExp(`^(\\d+)-(.+)-(\\d+)\\.${extension}$`).exec(file) ?? [];
    return pids.includes(Number(pid)) ? [{ file: path.join(directory, file), thread, tid: Number(tid) }] : [];
  });
}

/** Returns the cumulative CPU time by thread name, summed over `pids`. */
function threadTimes(directory: string, pids: number[]): CpuTimes {
  const names = new Map(hookFiles(directory, 'tid', pids).map(({ tid, thread }) => [tid, thread]));
  const times: CpuTimes = new Map();
  for (const pid of pids) {
    for (const tid of threadIds(pid)) {
      const [nanos] = readProcFile(pid, `task/${tid}/schedstat`).split(' ');
      add(times, names.get(tid) ?? otherThreads, Number(nanos) / 1_000);
    }
  }
  return times;
}

/** Sums the non-idle samples of a thread's profiles. They include time blocked in system calls. */
function aggregateProfiles(
  directory: string,
  thread: string,
  pids: number[],
): Record<'modules' | 'functions', CpuTimes> {
  const totals = { modules: new Map<string, number>(), functions: new Map<string, number>() };
  for (const { file } of hookFiles(directory, 'cpuprofile', pids).filter((one) => one.thread === thread)) {
    const {
      nodes,
      samples = [],
      timeDeltas = [],
    } = JSON.parse(readFileSync(file, 'utf8')) as Profiler.Profile;
    const frames = new Map(nodes.map(({ id, callFrame }) => [id, callFrame]));
    for (const [index, id] of samples.entries()) {
      const frame = frames.get(id);
      if (frame === undefined || ['(idle)', '(root)'].includes(frame.functionName)) continue;
      const micros = Math.max(0, timeDeltas[index + 1] ?? 0);
      const module = moduleName(frame);
      add(totals.modules, module, micros);
      add(totals.functions, `${frame.functionName || '(anonymous)'} in ${module}`, micros);
    }
  }
  return totals;
}

function moduleName({ functionName, url }: Runtime.CallFrame): string {
  const name = (/\/node_modules\/([^/]+)\//.exec(url) ?? /\/dist\/(.+)\.js$/.exec(url))?.[1];
  if (name !== undefined) return name;
  if (url.startsWith('node:')) return url;
  return functionName.startsWith('(') ? functionName : 'native';
}
