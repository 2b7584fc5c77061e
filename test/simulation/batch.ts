/**
 * Runs seeds in parallel, one per thread at a time. Results arrive in any order, but each result is
 * deterministic across machines.
 */
import { once } from 'node:events';
import { Worker, isMainThread, parentPort } from 'node:worker_threads';
import { availabilityProfile } from './availability/availability-profile.js';
import { applyMutation, faultProfileOf, type Mutation } from './mutations.js';
import { runSeed, type SeedResult } from './run.js';
import { transactionWorkload } from './transaction-profile.js';

export const workloads = { transactions: transactionWorkload, availability: availabilityProfile() };

export interface SeedJob {
  seed: number;
  /** The mutation whose fault profile is used; null for the seed's own profile. */
  mutation: Mutation | null;
  /** Whether the mutation itself is also applied. */
  isApplied: boolean;
  /** Restricts a seed without a mutation to one workload. */
  workload?: keyof typeof workloads | undefined;
}

export function runJob(
  { seed, mutation, isApplied, workload }: SeedJob,
  trace?: (line: string) => void,
): Promise<SeedResult> {
  if (mutation === null) return runSeed({ seed, trace, adapt: workload && workloads[workload] });
  return runSeed({
    seed,
    adapt: faultProfileOf(mutation),
    mutate: isApplied ? () => applyMutation(mutation) : undefined,
    trace,
  });
}

/**
 * Runs jobs from `next` until it returns null, on `threads` threads (1 means the current thread). `done` may
 * influence later jobs, and stops the batch by returning true.
 */
export async function runBatch(
  threads: number,
  next: () => SeedJob | null,
  done: (job: SeedJob, result: SeedResult) => boolean,
): Promise<void> {
  if (threads <= 1) {
    for (let job = next(); job !== null; job = next()) {
      if (done(job, await runJob(job))) return;
      // Yield to the event loop so that signals and output are handled.
      await new Promise((resolve) => setImmediate(resolve));
    }
    return;
  }
  let over = false;
  const nextUnlessOver = () => (over ? null : next());
  const doneUnlessOver = (job: SeedJob, result: SeedResult) => {
    if (!over) over = done(job, result);
  };
  await Promise.all(Array.from({ length: threads }, () => runThread(nextUnlessOver, doneUnlessOver)));
}

/** Number of seeds after which a thread is replaced. It retains about 5 MB per seed, which a long run cannot afford. */
const seedsPerThread = 250;

async function runThread(
  next: () => SeedJob | null,
  done: (job: SeedJob, result: SeedResult) => void,
): Promise<void> {
  for (let job = next(); job !== null;) {
    const thread = new Worker(new URL(import.meta.url));
    const onExit = () => thread.emit('error', new Error(`the thread exited while running seed ${job?.seed}`));
    thread.once('exit', onExit);
    try {
      for (let count = 0; count < seedsPerThread && job !== null; count += 1, job = next()) {
        thread.postMessage(job);
        const [result] = (await once(thread, 'message')) as [SeedResult];
        done(job, result);
      }
    } finally {
      await thread.off('exit', onExit).terminate();
    }
  }
}

if (!isMainThread) {
  const port = parentPort;
  port?.on('message', (job: SeedJob) => void runJob(job).then((result) => port.postMessage(result)));
}
