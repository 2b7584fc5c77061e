/** Closed-loop load generator. Each client repeats one step, which may consist of many operations. */
import type { Caller, Subject } from './subject.js';

export interface Load {
  clients: number;
  /** Number of operations per step. */
  operations: number;
  seconds: number;
  /** Unmeasured lead-in that lets the servers' background work reach a steady state. */
  leadSeconds: number;
  /** Sets up one client and returns the step that it repeats. */
  prepare(caller: Caller, client: number): Promise<() => Promise<void>> | (() => Promise<void>);
}

export interface Driven {
  perSecond: number;
  /** Server CPU time per operation, in microseconds. */
  cpuMicros: number;
  /** Number of failed steps. */
  failed: number;
}

/** Number of failed steps that aborts the run, so that a broken system is not called in a tight loop. */
const failuresMax = 100;

/** Runs `load` against `subject` and returns the throughput and CPU cost. */
export async function drive(subject: Subject, load: Load): Promise<Driven> {
  const numbers = Array.from({ length: load.clients }, (_, client) => client);
  const callers = await Promise.all(numbers.map((client) => subject.connect(client)));
  try {
    const steps = await Promise.all(callers.map(async (caller, client) => load.prepare(caller, client)));
    const endAt = performance.now() + (load.leadSeconds + load.seconds) * 1_000;
    let done = 0;
    let failed = 0;
    const repeat = async (step: () => Promise<void>) => {
      while (performance.now() < endAt) {
        try {
          await step();
          done += 1;
        } catch (error) {
          failed += 1;
          if (failed === failuresMax || done === 0) throw error;
        }
      }
    };
    const all = Promise.all(steps.map(repeat));
    await Promise.race([all, new Promise((resolve) => setTimeout(resolve, load.leadSeconds * 1_000))]);
    const before = { at: performance.now(), cpuMicros: subject.processes.cpuMicros(), done };
    await all;
    const operations = (done - before.done) * load.operations;
    return {
      perSecond: (operations * 1_000) / (performance.now() - before.at),
      cpuMicros: (subject.processes.cpuMicros() - before.cpuMicros) / Math.max(1, operations),
      failed,
    };
  } finally {
    for (const caller of callers) caller.close();
  }
}
