/**
 * Graceful shutdown. The steps run sequentially in the order in which they were added, each with a timeout,
 * so the process exits even if a step hangs. A second stop request exits immediately, unless it arrives
 * within `duplicateSignalMs` of the first: a terminal and a parent process often both deliver the same signal.
 *
 *   running ──stop──▶ stopping (step 1, step 2, …) ──▶ exit
 */
import type { Logger } from './logger.js';

interface Step {
  name: string;
  timeoutMs: number;
  run: () => void | Promise<void>;
}

const duplicateSignalMs = 500;

export class Shutdown {
  private readonly steps: Step[] = [];
  private stoppingSince: number | null = null;

  constructor(
    private readonly logger: Logger,
    private readonly exit: (code: number) => void,
    private readonly now: () => number = () => performance.now(),
  ) {}

  get isStopping(): boolean {
    return this.stoppingSince !== null;
  }

  /**
   * Appends a step. If it throws or exceeds `timeoutMs`, that is logged and the shutdown continues. After a step
   * has thrown, the process exits with 1 instead of 0.
   */
  addStep(name: string, timeoutMs: number, run: () => void | Promise<void>): void {
    this.steps.push({ name, timeoutMs, run });
  }

  /**
   * Runs the graceful shutdown steps and exits with `code`. A repeated call within 500 ms
   * (`duplicateSignalMs`) is ignored as a duplicate signal. A later call exits immediately, without waiting
   * for the remaining steps.
   */
  async stop(reason: string, code: number): Promise<void> {
    if (this.stoppingSince !== null) {
      if (this.now() - this.stoppingSince < duplicateSignalMs) return;
      this.logger.warn('second stop request; exiting without finishing graceful shutdown', { reason });
      this.exit(code === 0 ? 1 : code);
      return;
    }
    this.stoppingSince = this.now();
    this.logger.info('stopping', { reason });
    let exitCode = code;
    for (const step of this.steps) if (!(await this.runStep(step))) exitCode ||= 1;
    this.logger.info('stopped', { reason, code: exitCode });
    this.exit(exitCode);
  }

  /** Runs a step, and returns false if it throws. */
  private async runStep(step: Step): Promise<boolean> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<'late'>((resolve) => {
      timer = setTimeout(() => resolve('late'), step.timeoutMs);
    });
    try {
      const outcome = await Promise.race([Promise.resolve(step.run()), late]);
      if (outcome === 'late') this.logger.warn('shutdown step timed out', { step: step.name });
      return true;
    } catch (error) {
      this.logger.error('shutdown step failed', { step: step.name, reason: String(error) });
      return false;
    } finally {
      clearTimeout(timer);
    }
  }
}
