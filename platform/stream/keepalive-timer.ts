/**
 * A single timer for all peer connections of a process. On each tick, every connection checks its idle
 * timeout and sends a keepalive if needed.
 */
import { defaultLimits } from '../../core/limits.js';
import { startAlignedTimer } from '../time/aligned-timer.js';

export interface KeepaliveTarget {
  check(now: number, sinceCheckMs: number, wasPaused: boolean): void;
}

/**
 * Number of times that each connection is checked within one idle timeout. A keepalive is sent on every
 * second check, which leaves a margin for it to be late.
 */
const checksPerTimeout = 3;
/**
 * Maximum idle timeout from which the keepalive interval is derived, in milliseconds. A process with a longer
 * timeout must still send keepalives often enough for peers that use the default.
 */
const maxTimeoutMs = defaultLimits.peerIdleTimeoutMs;

export class KeepaliveTimer {
  private readonly streams = new Set<KeepaliveTarget>();
  private readonly checkMs: number;
  private stop: (() => void) | undefined;
  private checkedAt = 0;

  constructor(
    idleTimeoutMs: number,
    private readonly now: () => number,
  ) {
    this.checkMs = Math.min(idleTimeoutMs, maxTimeoutMs) / checksPerTimeout;
  }

  add(stream: KeepaliveTarget): void {
    this.streams.add(stream);
    if (this.stop !== undefined) return;
    this.checkedAt = this.now();
    this.stop = startAlignedTimer(() => this.check(), this.checkMs);
  }

  delete(stream: KeepaliveTarget): void {
    this.streams.delete(stream);
    if (this.streams.size > 0) return;
    this.stop?.();
    this.stop = undefined;
  }

  private check(): void {
    const now = this.now();
    const sinceCheckMs = now - this.checkedAt;
    this.checkedAt = now;
    for (const stream of [...this.streams]) stream.check(now, sinceCheckMs, sinceCheckMs > 2 * this.checkMs);
  }
}
