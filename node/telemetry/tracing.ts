/**
 * Distributed tracing of writes. Spans are recorded on the worker that receives a write from the client, and
 * on the primary that commits it.
 */
import type { WriteOperation, WriteOutcome } from '../../core/protocol/model/operation.js';
import type { Attributes, Tracer } from '../../platform/traces/tracer.js';
import type { Clock, KvBackend, LocalReplicas } from '../ports.js';

/**
 * Wraps `store` to trace writes on the worker that receives them from the client. Each write gets a `write`
 * span with two child spans. The `route` span lasts until the primary has responded. The `reply` span covers
 * sending the response to the client.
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
 * Wraps `local` to trace writes on the primary. Each write gets a `commit` span, and a successful write also
 * gets two child spans. The `queue` span is the wait until the log entry is sent to the replicas. The
 * `replicate` span is the wait until a quorum has stored it.
 */
export function withReplicaTracing(local: LocalReplicas, tracer: Tracer, clock: Clock): LocalReplicas {
  const write: LocalReplicas['write'] = (partition, epoch, operation, done) => {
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
  };
  return {
    write,
    read: (...args) => local.read(...args),
    readRange: (...args) => local.readRange(...args),
    readChanges: (...args) => local.readChanges(...args),
    readHistory: (...args) => local.readHistory(...args),
    awaitCommit: (...args) => local.awaitCommit(...args),
    lockState: (...args) => local.lockState(...args),
    onDeadlineCommitted: (...args) => local.onDeadlineCommitted(...args),
    scanDeadlines: (...args) => local.scanDeadlines(...args),
    logTime: (...args) => local.logTime(...args),
    ring: () => local.ring(),
  };
}
