/**
 * Traces writes on the worker that received them from the client. The `write` span covers the whole request.
 * Its children are `route`, until the primary's response arrives, and `reply`, for passing the response to
 * the connection.
 */
import type {
  ReadOperation,
  ReadOutcome,
  WriteOperation,
  WriteOutcome,
} from '../../../core/protocol/model/operation.js';
import type { RangeQuery, RangeResult } from '../../../core/protocol/model/range-query.js';
import type { Attributes, Tracer } from '../../../platform/traces/tracer.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import type { Clock, KvBackend, Watch, WatchRequest, WatchSink } from '../../ports.js';

export class TracedBackend implements KvBackend {
  constructor(
    private readonly inner: KvBackend,
    private readonly tracer: Tracer,
    private readonly clock: Clock,
  ) {}

  write(operation: WriteOperation, done: (outcome: WriteOutcome) => void): void {
    const { tracer, clock } = this;
    const startedAt = clock.now();
    const request = tracer.start('write', 'server', operation.trace ?? '', startedAt);
    const route = tracer.start('route', 'client', request.traceparent, startedAt);
    this.inner.write({ ...operation, trace: route.traceparent }, (outcome) => {
      const respondedAt = clock.now();
      const attributes = spanAttributes(operation, outcome);
      const failure = spanError(outcome);
      route.end(respondedAt, attributes, failure);
      const reply = tracer.start('reply', 'internal', request.traceparent, respondedAt);
      done(outcome);
      const endedAt = clock.now();
      reply.end(endedAt, {});
      request.end(endedAt, attributes, failure);
    });
  }

  read(operation: ReadOperation, done: (outcome: ReadOutcome) => void): void {
    this.inner.read(operation, done);
  }

  list(query: RangeQuery, done: (result: RangeResult) => void): void {
    this.inner.list(query, done);
  }

  history(...call: Parameters<KvBackend['history']>): void {
    this.inner.history(...call);
  }

  watch(request: WatchRequest, sink: WatchSink): Watch {
    return this.inner.watch(request, sink);
  }

  ring(): RingRecord | null {
    return this.inner.ring();
  }
}

/** Returns the span attributes of a write. They never include the key or the value, which are user data. */
export function spanAttributes(operation: WriteOperation, outcome: WriteOutcome): Attributes {
  const attributes: Attributes = {
    'kvorum.operation': operation.type,
    'kvorum.value_bytes': operation.value.length,
    'kvorum.outcome': outcome.type === 'notApplied' ? outcome.reason : outcome.type,
  };
  if (outcome.type !== 'applied') return attributes;
  const { partition, version, acks } = outcome;
  const { epoch, seq } = version;
  return {
    ...attributes,
    'kvorum.partition': partition,
    'kvorum.epoch': epoch,
    'kvorum.seq': seq,
    'kvorum.acks': acks,
  };
}

/** Returns the error description for a span, or '' if the write did not fail. */
export function spanError(outcome: WriteOutcome): string {
  if (outcome.type === 'notApplied') return outcome.detail;
  return outcome.type === 'unknown' ? outcome.reason : '';
}
