/**
 * Traces writes on the primary. The `commit` span lasts from arrival to outcome. Its children are `queue`,
 * until the entry is submitted to the replicas, and `replicate`, until it is durable on a quorum.
 */
import type {
  ReadOperation,
  ReadOutcome,
  WriteOperation,
  WriteOutcome,
} from '../../../core/protocol/model/operation.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import type { Tracer } from '../../../platform/traces/tracer.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import { spanAttributes, spanError } from './traced-requests.js';

export class TracedReplicas implements LocalReplicas {
  constructor(
    private readonly inner: LocalReplicas,
    private readonly tracer: Tracer,
    private readonly clock: Clock,
  ) {}

  write(
    partition: number,
    epoch: number,
    operation: WriteOperation,
    done: (outcome: WriteOutcome) => void,
  ): void {
    const { tracer, clock } = this;
    const commit = tracer.start('commit', 'server', operation.trace ?? '', clock.now());
    this.inner.write(partition, epoch, operation, (outcome) => {
      const times = outcome.type === 'applied' ? outcome.times : undefined;
      if (times !== undefined) {
        const { acceptedAt, submittedAt, quorumAt } = times;
        tracer.start('queue', 'internal', commit.traceparent, acceptedAt).end(submittedAt, {});
        tracer.start('replicate', 'internal', commit.traceparent, submittedAt).end(quorumAt, {});
      }
      commit.end(clock.now(), spanAttributes(operation, outcome), spanError(outcome));
      done(outcome);
    });
  }

  read(
    partition: number,
    epoch: number,
    operation: ReadOperation,
    done: (outcome: ReadOutcome) => void,
  ): void {
    this.inner.read(partition, epoch, operation, done);
  }

  readRange(...call: Parameters<LocalReplicas['readRange']>): void {
    this.inner.readRange(...call);
  }

  readChanges(...call: Parameters<LocalReplicas['readChanges']>): void {
    this.inner.readChanges(...call);
  }

  readHistory(...call: Parameters<LocalReplicas['readHistory']>): void {
    this.inner.readHistory(...call);
  }

  logTime(partition: number): number | null {
    return this.inner.logTime(partition);
  }

  awaitCommit(partition: number, run: () => void): void {
    this.inner.awaitCommit(partition, run);
  }

  ring(): RingRecord | null {
    return this.inner.ring();
  }
}
