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
 * Number of keepalive checks per idle timeout period. An idle connection sends a keepalive on every second
 * check, that is, after two thirds of the timeout. The remaining third is a safety margin for delays.
 */
const checksPerTimeout = 3;
/**
 * Cap on the idle timeout that is used to compute the keepalive interval, in milliseconds. The cap equals the
 * default timeout. A process configured with a longer timeout thus still sends keepalives often enough for
 * peers that use the default.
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
