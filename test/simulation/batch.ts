/**
 * Many seeds over several cores: each thread runs one seed at a time and asks for the next. The order in
 * which results come back is not that of the seeds, but each of them is the same on every machine.
 */
import { Worker, isMainThread, parentPort } from 'node:worker_threads';
import { plant, faultProfileOf } from './planted-bugs.js';
import type { PlantedBug } from './planted-bugs.js';
import type { SeedResult } from './run.js';
import { runSeed } from './run.js';

export interface SeedJob {
  seed: number;
  /** With whose fault profile the seed is run; null for the seed's own profile. */
  bug: PlantedBug | null;
  /** The bug is planted too. */
  planted: boolean;
}

export function runJob({ seed, bug, planted }: SeedJob, trace?: (line: string) => void): Promise<SeedResult> {
  if (bug === null) return runSeed({ seed, trace });
  return runSeed({ seed, adapt: faultProfileOf(bug), plant: planted ? () => plant(bug) : undefined, trace });
}

/**
 * Runs what `next` hands out until it is null, on so many threads (1: in this one). `done` may change what
 * comes next; true ends the batch.
 */
export async function runBatch(
  threads: number,
  next: () => SeedJob | null,
  done: (job: SeedJob, result: SeedResult) => boolean,
): Promise<void> {
  if (threads <= 1) {
    for (let job = next(); job !== null; job = next()) {
      if (done(job, await runJob(job))) return;
      // Lets signals and output through.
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

function runThread(
  next: () => SeedJob | null,
  done: (job: SeedJob, result: SeedResult) => void,
): Promise<void> {
  const thread = new Worker(new URL(import.meta.url));
  return new Promise((resolve, reject) => {
    let job = next();
    const give = () => {
      if (job === null) void thread.terminate().then(() => resolve());
      else thread.postMessage(job);
    };
    thread.on('message', (result: SeedResult) => {
      if (job !== null) done(job, result);
      job = next();
      give();
    });
    thread.on('error', reject);
    thread.on('exit', () => {
      if (job !== null) reject(new Error(`the thread ended in the middle of seed ${job.seed}`));
    });
    give();
  });
}

if (!isMainThread) {
  const port = parentPort;
  port?.on('message', (job: SeedJob) => void runJob(job).then((result) => port.postMessage(result)));
}
