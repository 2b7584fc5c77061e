/** Metrics for peer connections: opened, closed and rejected connections, and bytes transferred. */
import { counter } from '../metrics/metric-declarations.js';
import { closeReasons, type CloseReason, type TrafficCounters } from './framed-stream.js';
import { handshakeRejections, type HandshakeRejection } from './handshake.js';
import type { CounterMetric, Metrics } from '../metrics/metrics.js';

export const streamMetrics = {
  opened: counter(
    'kvorum_peer_connections_opened_total',
    'Connections between cluster processes that completed the handshake.',
  ),
  closed: counter(
    'kvorum_peer_connections_closed_total',
    'Closed connections between cluster processes, by reason. idle_timeout, failed: network or host ' +
      'failure; queue_full: the peer reads too slowly; malformed: the peer sent an invalid frame.',
    { reason: closeReasons },
  ),
  refused: counter(
    'kvorum_peer_connections_rejected_total',
    'Rejected handshakes between cluster processes, by reason. Reasons other than stale_boot and ' +
      'wrong_direction usually indicate a configuration error.',
    { reason: handshakeRejections },
  ),
  bytes: counter('kvorum_peer_bytes_total', 'Bytes transferred between cluster processes.', {
    direction: ['sent', 'received'],
  }),
  messages: counter('kvorum_peer_messages_sent_total', 'Messages sent to other cluster processes.'),
  writes: counter('kvorum_peer_writes_total', 'Socket writes that carried messages to other processes.'),
};

export class StreamMetrics {
  readonly traffic: TrafficCounters = { sent: 0, received: 0, messages: 0, writes: 0 };
  private readonly opened: CounterMetric;
  private readonly closed: CounterMetric;
  private readonly refused: CounterMetric;

  constructor(metrics: Metrics) {
    this.opened = metrics.counter(streamMetrics.opened);
    this.closed = metrics.counter(streamMetrics.closed);
    this.refused = metrics.counter(streamMetrics.refused);
    metrics.total(streamMetrics.bytes, () => [
      [{ direction: 'sent' }, this.traffic.sent],
      [{ direction: 'received' }, this.traffic.received],
    ]);
    metrics.total(streamMetrics.messages, () => this.traffic.messages);
    metrics.total(streamMetrics.writes, () => this.traffic.writes);
  }

  countOpened(): void {
    this.opened.add();
  }

  countClosed(reason: CloseReason): void {
    this.closed.add({ reason });
  }

  countRejected(reason: HandshakeRejection): void {
    this.refused.add({ reason });
  }
}
