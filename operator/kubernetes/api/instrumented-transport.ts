/** An `ApiTransport` decorator that records metrics for all of the operator's API requests and watches. */
import type { Timers } from '../../ports.js';
import type { ApiResponse, ApiRequest, ApiTransport, WatchHandler } from './api-transport.js';
import type { OperatorStats } from '../../metrics/operator-stats.js';

export class InstrumentedTransport implements ApiTransport {
  constructor(
    private readonly inner: ApiTransport,
    private readonly timers: Pick<Timers, 'now'>,
    private readonly stats: OperatorStats,
  ) {}

  async request(request: ApiRequest): Promise<ApiResponse> {
    const startedAt = this.timers.now();
    const response = await this.inner.request(request);
    this.stats.recordApiRequest(request.method, resultOf(response), this.timers.now() - startedAt);
    return response;
  }

  watch(path: string, query: Record<string, string>, handler: WatchHandler): () => void {
    return this.inner.watch(path, query, {
      event: (event) => handler.event(event),
      ended: (status, reason) => {
        this.stats.watchRestarts += 1;
        handler.ended(status, reason);
      },
    });
  }
}

function resultOf(response: ApiResponse): string {
  if (response.type !== 'refused') return response.type === 'done' ? 'success' : 'no_response';
  if (response.status === 404) return 'not_found';
  if (response.status === 409) return 'conflict';
  return response.status >= 500 ? 'failed' : 'rejected';
}
