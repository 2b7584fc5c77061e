/**
 * Request IDs, which correlate client errors with the process log. An ID comes from X-Request-Id or is
 * generated for a failed request. Failure logging is rate-limited, because every request fails during a
 * quorum loss.
 */
import type { Clock } from '../../platform/time/clock.js';
import type { Logger } from '../../platform/logger.js';

export interface FailedRequest {
  requestId: string;
  method: string;
  status: number;
  code: string;
}

const usable = /^[\x21-\x7e]{1,128}$/;
const linesPerSecond = 10;
const secondMs = 1_000;

/**
 * Returns the client's request ID, or an empty string if it is absent or invalid. An invalid ID is not an
 * error.
 */
export function sanitizeRequestId(sent: string | null): string {
  return sent !== null && usable.test(sent) ? sent : '';
}

export class FailedRequestLog {
  private since = -Infinity;
  private lines = 0;
  private suppressed = 0;

  constructor(
    private readonly logger: Pick<Logger, 'warn'>,
    private readonly clock: Pick<Clock, 'now'>,
  ) {}

  record(failed: FailedRequest): void {
    const now = this.clock.now();
    if (now - this.since >= secondMs) {
      this.since = now;
      this.lines = 0;
    }
    this.lines += 1;
    if (this.lines > linesPerSecond) {
      this.suppressed += 1;
      return;
    }
    const fields = this.suppressed === 0 ? { ...failed } : { ...failed, suppressed: this.suppressed };
    this.suppressed = 0;
    this.logger.warn('request failed', { event: 'request_failed', ...fields });
  }
}
