/** An `ApiTransport` decorator that records metrics for all of the operator's API requests and watches. */
import type { Timers } from '../../ports.js';
import type { ApiResponse, ApiRequest, ApiTransport, WatchHandler } from './api-transport.js';
import type { OperatorStats } from '../../metrics/operator-stats.js';

export class InstrumentedTransport implements ApiTransport {
  constructor(
    private readonly inner: ApiTransport,
    private readonly timers: Pick<Timers, 'now'>,
    private readonly measured: OperatorStats,
  ) {}

  async request(request: ApiRequest): Promise<ApiResponse> {
    const startedAt = this.timers.now();
    const reply = await this.inner.request(request);
    this.measured.apiAnswered(request.method, resultOf(reply), this.timers.now() - startedAt);
    return reply;
  }

  watch(path: string, query: Record<string, string>, handler: WatchHandler): () => void {
    return this.inner.watch(path, query, {
      event: (event) => handler.event(event),
      ended: (status, reason) => {
        this.measured.watchEnds += 1;
        handler.ended(status, reason);
      },
    });
  }
}

function resultOf(reply: ApiResponse): string {
  if (reply.type !== 'refused') return reply.type === 'done' ? 'success' : 'no_response';
  if (reply.status === 404) return 'not_found';
  if (reply.status === 409) return 'conflict';
  return reply.status >= 500 ? 'failed' : 'rejected';
}
