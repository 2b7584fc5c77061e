/**
 * Paces work that a caller can request cheaply but that occupies the main thread, such as a TLS handshake. Thousands
 * of such tasks at once would delay heartbeats and lease renewals for seconds.
 */
import { ClientSet } from '../../core/access/client-set.js';

const batchSize = 4;
/** Minimum cost of a task. It covers work that happens later, such as the second step of a handshake. */
const taskMsMin = 0.5;
/** Limits the effect of an unrelated pause that is measured as part of a batch. */
const pauseMsMax = 200;

/** Runs tasks in small batches, alternates between clients, and pauses after each batch. */
export class FairQueue {
  readonly waiting = new ClientSet<() => void>();
  private isBusy = false;

  /** @param share - The fraction of the thread's time that the tasks may use. */
  constructor(
    private readonly share: number,
    private readonly now = () => performance.now(),
  ) {}

  /** Queues a task, which never runs before this call returns. Returns a function that cancels it. */
  add(client: string, task: () => void): () => void {
    this.waiting.add(client, task);
    if (!this.isBusy) process.nextTick(() => this.runBatch());
    this.isBusy = true;
    return () => this.waiting.delete(task);
  }

  private runBatch(): void {
    const count = Math.min(batchSize, this.waiting.size);
    this.isBusy = count > 0;
    if (!this.isBusy) return;
    const startedAt = this.now();
    for (let index = 0; index < count; index += 1) this.waiting.takeNext()?.();
    // Include the work that the tasks deferred to the end of this event loop iteration.
    setImmediate(() => {
      const costMs = Math.max(this.now() - startedAt, count * taskMsMin);
      setTimeout(() => this.runBatch(), Math.min(pauseMsMax, costMs / this.share - costMs));
    });
  }
}
