/**
 * The changes that a primary's unapplied log entries make to the job index of its table. Together, the two
 * describe every queue as of the latest entry.
 *
 * The overlay is not a cache. It holds exactly the jobs that have an unapplied entry, so its size is bounded by
 * the apply lag, and a new primary rebuilds it from its log.
 */
import { indexedJobOf, type IndexedJob, type JobSummary } from '../protocol/model/job-records.js';
import { jobNumberOf, parseJobKey } from '../protocol/model/queue.js';
import type { Change } from '../protocol/wire/log-entry-changes.js';
import { lowerBound } from '../protocol/model/key-range.js';

export class IndexOverlay {
  private readonly queues = new Map<string, QueueOverlay>();

  /** Returns the overlay of a queue, which is empty if none of its jobs has an unapplied entry. */
  of(queue: string): QueueOverlay {
    return this.queues.get(queue) ?? new QueueOverlay();
  }

  /** Records a change of the entry at position `seq`. Entries must be recorded in log order. */
  record(key: string, change: Pick<Change, 'kind' | 'metadata'>, seq: number): void {
    // A renewal never changes the state of a job.
    const name = change.kind === 'renew' ? null : parseJobKey(key);
    if (name === null) return;
    const overlay = this.of(name.queue);
    this.queues.set(name.queue, overlay);
    overlay.record(name.id, change.kind === 'delete' ? null : indexedJobOf(change.metadata), seq);
  }

  /** Removes the changes up to `appliedSeq`, which the table must contain. */
  release(appliedSeq: number): void {
    for (const [queue, overlay] of this.queues) {
      overlay.release(appliedSeq);
      if (overlay.changes.size === 0) this.queues.delete(queue);
    }
  }
}

class QueueOverlay {
  /** The latest change of each job by ID, in log order. `job` is null after a delete. */
  readonly changes = new Map<string, { job: IndexedJob | null; seq: number }>();
  /** An upper bound for the numbers of the jobs in `changes`. */
  lastNumber = 0;
  /** All ready jobs of the table up to this ID are in `changes`, so a claim need not read them again. */
  supersededThrough = '';
  /** The IDs of the ready jobs in `changes`, sorted. */
  private ready: string[] = [];

  record(id: string, job: IndexedJob | null, seq: number): void {
    if (this.changes.get(id)?.job?.state === 'ready') this.ready.splice(lowerBound(this.ready, id), 1);
    if (job?.state === 'ready') this.ready.splice(lowerBound(this.ready, id), 0, id);
    this.changes.delete(id);
    this.changes.set(id, { job, seq });
    this.lastNumber = Math.max(this.lastNumber, jobNumberOf(id));
  }

  release(appliedSeq: number): void {
    for (const [id, { job, seq }] of this.changes) {
      if (seq > appliedSeq) break;
      this.changes.delete(id);
      if (job?.state === 'ready' && id <= this.supersededThrough) this.supersededThrough = '';
    }
    this.ready = this.ready.filter((id) => this.changes.has(id));
  }

  /**
   * Returns the ID of the first ready job.
   *
   * @param stored - The IDs of the table's ready jobs after {@link supersededThrough}, in order.
   */
  firstReady(stored: Iterable<string>): string | undefined {
    const [first] = this.ready;
    for (const id of stored) {
      if (first !== undefined && first <= id) break;
      if (!this.changes.has(id)) return id;
      this.supersededThrough = id;
    }
    return first;
  }

  /** Adds the jobs in `changes` to a summary of all other jobs. */
  addTo(others: JobSummary): JobSummary {
    const summary = { ...others };
    for (const { job } of this.changes.values()) {
      if (job !== null) summary[job.state] += 1;
      if (job?.state === 'ready') summary.oldestReadyAt = Math.min(summary.oldestReadyAt, job.since);
    }
    return summary;
  }
}
