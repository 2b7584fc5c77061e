/**
 * Batches work at the end of an event loop iteration, so that all messages for a socket are sent in one write
 * without a timer delay. A batch has three phases:
 *
 * 1. `defer`: regular work, which may produce output.
 * 2. `flush`: writing that output.
 * 3. `last`: slow work, followed by another flush.
 *
 * Under load, the batch is postponed while the event loop's socket polls keep finding new input, so that more
 * requests share each write. It runs as soon as a poll finds nothing, or after `maxPolls` polls or `maxDelayMs`.
 */
import { socketReadCounter } from '../socket-read-buffer.js';

/**
 * Maximum number of event loop iterations for which deferred work is postponed while new socket input keeps
 * arriving. A higher value batches more work together but increases tail latency.
 */
const maxPolls = 4;
/**
 * Maximum postponement, in milliseconds. A request passes through several batches, so long iterations would multiply
 * its latency.
 */
const maxDelayMs = 3;

/** Counts the connections that this process has accepted. */
export const acceptCounter = { count: 0 };

/** Counts the batches of deferred work that this process has run at the end of an event loop iteration. */
export const endOfTickFlushCounter = { count: 0 };

export class EndOfTickScheduler {
  private work: (() => void)[] = [];
  private flushes: (() => void)[] = [];
  private finalTasks: (() => void)[] = [];
  private scheduled = false;
  private pollsLeft = 0;
  private deadline = 0;
  private previousAcceptCount = 0;
  private previousReadCount = 0;

  constructor(private readonly now = () => performance.now()) {}

  /**
   * Schedules `run` in the batch of work that executes at the end of this event loop iteration. Work that
   * `run` itself defers joins the same batch. Work deferred at any deeper level waits for the next batch.
   */
  readonly defer = (run: () => void): void => {
    this.work.push(run);
    this.schedule();
  };

  /**
   * Schedules `run`, which writes buffered output, for the end of this event loop iteration. It is called
   * after the callbacks scheduled with `defer`, so that their output is included.
   */
  readonly flush = (run: () => void): void => {
    this.flushes.push(run);
    this.schedule();
  };

  /**
   * Schedules slow work for the very end of this event loop iteration. `run` is called after the callbacks
   * scheduled with `defer` and `flush`, so that it does not delay their output.
   */
  readonly last = (run: () => void): void => {
    this.finalTasks.push(run);
    this.schedule();
  };

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.pollsLeft = maxPolls;
    this.deadline = this.now() + maxDelayMs;
    this.previousAcceptCount = acceptCounter.count;
    this.previousReadCount = socketReadCounter.count;
    setImmediate(this.pollAgain);
  }

  /**
   * Runs the deferred work, or postpones it by one event loop iteration if more socket input has arrived
   * since the previous call, up to `maxPolls` iterations. The first call always postpones, because it cannot
   * know yet whether input is still arriving.
   */
  private readonly pollAgain = (): void => {
    if (this.now() >= this.deadline) return this.run();
    // Node.js accepts only one connection per iteration, so a busy process would leave a burst waiting for seconds.
    if (acceptCounter.count !== this.previousAcceptCount) {
      this.previousAcceptCount = acceptCounter.count;
      return void setImmediate(this.pollAgain);
    }
    this.pollsLeft -= 1;
    const isFirst = this.pollsLeft === maxPolls - 1;
    if (this.pollsLeft > 0 && (isFirst || socketReadCounter.count !== this.previousReadCount)) {
      this.previousReadCount = socketReadCounter.count;
      setImmediate(this.pollAgain);
    } else {
      this.run();
    }
  };

  private readonly run = (): void => {
    endOfTickFlushCounter.count += 1;
    this.settle();
    if (this.finalTasks.length > 0) {
      const { finalTasks } = this;
      this.finalTasks = [];
      for (const run of finalTasks) run();
      this.settle();
    }
    this.scheduled = false;
    if (this.work.length + this.flushes.length + this.finalTasks.length > 0) this.schedule();
  };

  private settle(): void {
    // Run two rounds, because work commonly defers sending its output. Anything deferred later waits for the
    // next batch, so that work that keeps deferring cannot block the event loop.
    for (let round = 0; round < 2; round += 1) {
      const work = this.work;
      this.work = [];
      for (const run of work) run();
    }
    const flushes = this.flushes;
    this.flushes = [];
    for (const run of flushes) run();
  }
}
