/**
 * Counts requests by method and status in a flat array, because a labeled counter costs more than parsing the
 * request.
 */
import { requestMethods } from '../telemetry/metrics/worker-metrics.js';

const methods = [...requestMethods, 'other'] as const;
const statusMax = 600;

export interface RequestCount {
  method: string;
  /** HTTP status, as a label. */
  code: string;
  count: number;
}

export class RequestCounts {
  private readonly counts = new Float64Array(methods.length * statusMax);

  count(method: string, status: number): void {
    const index = methods.indexOf(method as (typeof methods)[number]);
    const row = index < 0 ? methods.length - 1 : index;
    const at = row * statusMax + status;
    this.counts[at] = (this.counts[at] ?? 0) + 1;
  }

  /** Returns all non-zero counts since process start. */
  all(): RequestCount[] {
    const found: RequestCount[] = [];
    this.counts.forEach((count, at) => {
      if (count === 0) return;
      found.push({
        method: methods[Math.floor(at / statusMax)] ?? 'other',
        code: String(at % statusMax),
        count,
      });
    });
    return found;
  }
}
