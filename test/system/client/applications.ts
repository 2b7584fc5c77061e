/**
 * Concurrent application workloads: a watcher, a lock holder, a counter, queue consumers and an import. Their
 * guarantees must hold under any injected fault.
 */
import {
  enqueue,
  count,
  deleteKeys,
  increment,
  LockTimeoutError,
  UnknownOutcomeError,
  watch,
  withLock,
  consume,
  type Collection,
} from '@kvorum/client';
import { until } from '../../support/until.js';

export interface Applications {
  store: Collection<string>;
  /** Injects faults. The workloads run until it resolves. */
  injectFault: () => Promise<void>;
  /** Imports keys with the prefix `rows/`, and throws on failure. It is called repeatedly. */
  importRows: () => Promise<unknown>;
  rows: number;
}

export interface Found {
  writes: number;
  counted: number;
  imports: number;
  /** The violated guarantees; empty if there are none. */
  problems: string[];
}

const watchedKeys = 10;

export async function runApplications({
  store,
  injectFault,
  importRows,
  rows,
}: Applications): Promise<Found> {
  const watched = store.collection('watched/');
  await deleteKeys(store, { prefix: 'rows/' });
  let isFaultOver = false;
  const isOver = () => isFaultOver;
  const following = follow(watched);
  const [written, imports, lockProblems, jobProblems, counted] = await Promise.all([
    write(watched, isOver),
    repeat(isOver, importRows),
    holdLock(store, isOver),
    doJobs(store, isOver),
    repeat(isOver, () => increment(store, 'sum')),
    injectFault().finally(() => (isFaultOver = true)),
  ]);
  await watched.put('end', '');
  const problems = [...lockProblems, ...jobProblems, ...missedIn(written, await following)];
  const sum = (await store.get('sum'))?.value;
  if (sum !== String(counted)) problems.push(`${counted} increments made ${sum ?? 'nothing'}`);
  const found = await count(store, { prefix: 'rows/' });
  if (found !== rows) problems.push(`${found} of ${rows} imported rows are there`);
  return { writes: written.length, counted, imports, problems };
}

async function repeat(isOver: () => boolean, act: () => Promise<unknown>): Promise<number> {
  let times = 0;
  for (; !isOver(); times += 1) await act();
  return times;
}

/** Writes sequentially until `isOver` returns true. Resolves to `key version` for each write. */
async function write(kv: Collection<string>, isOver: () => boolean): Promise<string[]> {
  const written: string[] = [];
  while (!isOver()) {
    const { key, version } = await kv.put(String(written.length % watchedKeys), `value ${written.length}`);
    written.push(`${key} ${version}`);
  }
  return written;
}

/** Collects all watch events until the key `end` is written. */
async function follow(kv: Collection<string>): Promise<string[]> {
  const delivered: string[] = [];
  for await (const change of watch(kv, { initial: true })) {
    if (change.type !== 'put') continue;
    if (change.key === 'end') break;
    delivered.push(`${change.key} ${change.version}`);
  }
  return delivered;
}

/**
 * Compares writes with watch events, per key. Only the last write before the start of the watch is
 * delivered.
 */
function missedIn(written: readonly string[], delivered: readonly string[]): string[] {
  return Array.from({ length: watchedKeys }, (_, key) => key).flatMap((key) => {
    const ofKey = (line: string) => line.startsWith(`${key} `);
    const seen = delivered.filter(ofKey);
    const expected = written.filter(ofKey);
    const from = expected.indexOf(seen[0] ?? '');
    const isSame = from >= 0 && seen.join() === expected.slice(from).join();
    return isSame ? [] : [`key ${key}: ${seen.length} changes were delivered and ${expected.length} written`];
  });
}

async function holdLock(store: Collection<string>, isOver: () => boolean): Promise<string[]> {
  const problems: string[] = [];
  await withLock(
    store,
    'lock',
    async ({ signal }) => {
      while (!isOver() && !signal.aborted) {
        const rival = withLock(store, 'lock', () => 'has the lock too', { waitMs: 5_000 });
        const outcome = await rival.catch((error: unknown) => error);
        // The outcome is unknown if a worker is killed during the last attempt.
        const isExcluded = outcome instanceof LockTimeoutError || outcome instanceof UnknownOutcomeError;
        if (!isExcluded) problems.push(`the rival: ${String(outcome)}`);
      }
      if (signal.aborted) problems.push('the lock was lost');
    },
    { ttl: 30 },
  );
  return problems;
}

/**
 * Produces and consumes jobs concurrently, and checks that every job is completed, by one consumer at a time.
 */
async function doJobs(store: Collection<string>, isOver: () => boolean): Promise<string[]> {
  const queue = '{jobs}/';
  const problems: string[] = [];
  const doing = new Set<string>();
  const done = new Set<string>();
  const perform = async ({ value, signal }: { value: string; signal: AbortSignal }) => {
    if (doing.has(value)) problems.push(`two do job ${value} at once`);
    doing.add(value);
    await new Promise((resolve) => setTimeout(resolve, 5));
    doing.delete(value);
    if (!signal.aborted) done.add(value);
  };
  const ending = new AbortController();
  const working = consume(store, queue, perform, {
    concurrency: 3,
    signal: ending.signal,
    onError: () => undefined,
  });
  let appended = 0;
  for (; !isOver(); appended += 1) await enqueue(store, queue, String(appended));
  await until('an empty queue', async () => (await count(store, { prefix: queue })) === 0, 300_000);
  ending.abort();
  await working;
  if (done.size !== appended) problems.push(`${done.size} of ${appended} jobs were done`);
  return problems;
}
