/** Records the spans of writes, on the coordinating worker and on the primary. */
import type { WriteOperation, WriteOutcome } from '../../core/protocol/model/operation.js';
import type { Attributes, Tracer } from '../../platform/traces/tracer.js';
import type { Clock, KvBackend, LocalReplicas } from '../ports.js';
import { interceptWrites } from '../cluster/intercept-writes.js';

/**
 * Traces writes on the worker that received them from the client. The `write` span covers the whole request.
 * Its children are `route`, until the primary's response arrives, and `reply`, for passing the response to
 * the connection.
 */
export function withBackendTracing(store: KvBackend, tracer: Tracer, clock: Clock): KvBackend {
  const write: KvBackend['write'] = (operation, done) => {
    const startedAt = clock.now();
    const request = tracer.start('write', 'server', operation.trace ?? '', startedAt);
    const route = tracer.start('route', 'client', request.traceparent, startedAt);
    store.write({ ...operation, trace: route.traceparent }, (outcome) => {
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
  };
  return {
    write,
    read: (...args) => store.read(...args),
    list: (...args) => store.list(...args),
    history: (...args) => store.history(...args),
    watch: (...args) => store.watch(...args),
    ring: () => store.ring(),
  };
}

/** Returns the span attributes of a write. They never include the key or the value, which are user data. */
function spanAttributes(operation: WriteOperation, outcome: WriteOutcome): Attributes {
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
function spanError(outcome: WriteOutcome): string {
  if (outcome.type === 'notApplied') return outcome.detail;
  return outcome.type === 'unknown' ? outcome.reason : '';
}

/**
 * Traces writes on the primary. The `commit` span lasts from arrival to outcome. Its children are `queue`,
 * until the entry is submitted to the replicas, and `replicate`, until it is durable on a quorum.
 */
export function withReplicaTracing(local: LocalReplicas, tracer: Tracer, clock: Clock): LocalReplicas {
  return interceptWrites(local, (partition, epoch, operation, done) => {
    const commit = tracer.start('commit', 'server', operation.trace ?? '', clock.now());
    local.write(partition, epoch, operation, (outcome) => {
      const times = outcome.type === 'applied' ? outcome.times : undefined;
      if (times !== undefined) {
        const { acceptedAt, submittedAt, quorumAt } = times;
        tracer.start('queue', 'internal', commit.traceparent, acceptedAt).end(submittedAt, {});
        tracer.start('replicate', 'internal', commit.traceparent, submittedAt).end(quorumAt, {});
      }
      commit.end(clock.now(), spanAttributes(operation, outcome), spanError(outcome));
      done(outcome);
    });
  });
}
