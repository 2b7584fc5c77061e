/** Runs a list of seeds with progress output, and prints the replay command for each failure. */
import { runBatch, type SeedJob } from './batch.js';
import { Coverage } from './coverage.js';
import { mutationName } from './mutations.js';
import type { SeedResult } from './run.js';

export interface RunOptions {
  /** Number of threads. */
  workers: number;
  /** Whether to continue after `failuresShownMax` failures. */
  keepGoing: boolean;
}

const progressEveryMs = 2_000;
export const failuresShownMax = 10;

export async function runJobs(
  jobs: readonly SeedJob[],
  { workers, keepGoing }: RunOptions,
): Promise<{ passed: number; failed: number; coverage: Coverage }> {
  const progress = new Progress(jobs.length);
  const coverage = new Coverage();
  const waiting = jobs.values();
  let events = 0;
  let calls = 0;
  await runBatch(
    workers,
    () => waiting.next().value ?? null,
    (job, result) => {
      coverage.add(result.coverage);
      events += result.events;
      calls += result.calls;
      if (result.failure === null) progress.passed += 1;
      else progress.failed += 1;
      if (progress.failed <= failuresShownMax) printFailure(job, result);
      progress.step();
      return !keepGoing && progress.failed >= failuresShownMax;
    },
  );
  console.log(`${events} events, ${calls} calls, ${progress.elapsed()}`);
  return { passed: progress.passed, failed: progress.failed, coverage };
}

function printFailure({ mutation, workload }: SeedJob, { seed, failure }: SeedResult): void {
  if (failure === null) return;
  const faultProfile = mutation === null ? '' : ` --rule '${mutationName(mutation)}' --no-mutate`;
  const only = workload === undefined ? '' : ` --workload ${workload}`;
  console.log(`seed ${seed} FAILED ${failure.found}: ${failure.reason}`);
  console.log(`  replay: npm run simulate -- --seed ${seed}${faultProfile}${only} --trace`);
}

function seconds(ms: number): string {
  const whole = Math.round(ms / 1_000);
  return `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, '0')}`;
}

class Progress {
  private readonly startedAt = Date.now();
  private shownAt = Date.now();
  passed = 0;
  failed = 0;

  constructor(private readonly total: number) {}

  step(): void {
    const now = Date.now();
    if (now - this.shownAt < progressEveryMs) return;
    this.shownAt = now;
    const count = this.passed + this.failed;
    const rate = (count * 1_000) / (now - this.startedAt);
    const left = seconds(((this.total - count) * 1_000) / rate);
    console.error(
      `${count} of ${this.total} seeds, ${this.failed} failed, ${rate.toFixed(1)} seeds/s, ${left} left`,
    );
  }

  elapsed(): string {
    return seconds(Date.now() - this.startedAt);
  }
}
