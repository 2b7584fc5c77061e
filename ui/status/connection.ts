/**
 * Event stream from the controller. Reconnects automatically and resumes from the last event if the
 * controller still can. The last snapshot stays on display in the meantime. The stream is closed while the
 * page is hidden, so that the controller does not generate unused snapshots.
 *
 *   connecting -> live -(error, timeout)-> lost -> live …        any -(hidden)-> paused -> connecting
 */
import { signal } from '@preact/signals';
import type { ClusterSnapshot } from '../../core/status-snapshot/cluster-snapshot.js';
import { applySnapshotDelta, type SnapshotDelta } from '../../core/status-snapshot/snapshot-delta.js';

export type ConnectionState = 'connecting' | 'live' | 'lost' | 'paused';

const streamUrl = 'page/stream';
const retryFirstMs = 1_000;
const retryLastMs = 10_000;
/**
 * Idle timeout. The controller sends an event every few seconds, so a longer gap means a broken connection.
 */
const idleTimeoutMs = 12_000;
const clockMs = 1_000;

export class Connection {
  readonly state = signal<ConnectionState>('connecting');
  /** Latest snapshot, or null until the first arrives. */
  readonly snapshot = signal<ClusterSnapshot | null>(null);
  /**
   * How long the status page has been disconnected from the controller, in milliseconds since the last
   * received event. Null while connected, and before the first event.
   */
  readonly disconnectedMs = signal<number | null>(null);
  private source: EventSource | null = null;
  private lastId = '';
  private lastEventAt = 0;
  private retryMs = retryFirstMs;
  private timer = 0;

  open(): void {
    document.addEventListener('visibilitychange', () => {
      if (document.hidden) this.close('paused');
      else if (this.state.value === 'paused') this.connect();
    });
    window.setInterval(() => {
      const isDisconnected = this.state.value === 'lost' && this.lastEventAt > 0;
      this.disconnectedMs.value = isDisconnected ? performance.now() - this.lastEventAt : null;
    }, clockMs);
    this.connect();
  }

  private connect(): void {
    this.source?.close();
    const source = new EventSource(`${streamUrl}?after=${encodeURIComponent(this.lastId)}`);
    this.source = source;
    if (this.state.value === 'paused') this.state.value = 'connecting';
    this.resetIdleTimer();
    source.addEventListener('state', (event) => {
      this.applyEvent(event, JSON.parse(String(event.data)) as ClusterSnapshot);
    });
    source.addEventListener('change', (event) => {
      const { value: before } = this.snapshot;
      if (before !== null)
        this.applyEvent(event, applySnapshotDelta(before, JSON.parse(String(event.data)) as SnapshotDelta));
    });
    source.addEventListener('error', () => this.retry());
  }

  private applyEvent(event: MessageEvent, snapshot: ClusterSnapshot): void {
    this.lastId = event.lastEventId;
    this.lastEventAt = performance.now();
    this.retryMs = retryFirstMs;
    this.resetIdleTimer();
    this.snapshot.value = snapshot;
    this.state.value = 'live';
  }

  private retry(): void {
    this.close('lost');
    this.timer = window.setTimeout(() => this.connect(), this.retryMs);
    this.retryMs = Math.min(retryLastMs, this.retryMs * 2);
  }

  private resetIdleTimer(): void {
    window.clearTimeout(this.timer);
    this.timer = window.setTimeout(() => this.retry(), idleTimeoutMs);
  }

  private close(state: ConnectionState): void {
    window.clearTimeout(this.timer);
    this.source?.close();
    this.source = null;
    this.state.value = state;
  }
}
