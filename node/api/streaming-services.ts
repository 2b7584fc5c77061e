/** The dependencies of endpoints that use the store directly, because they stream their responses. */
import type { Clock, Store } from '../ports.js';
import type { ApiMetrics } from './api-metrics.js';

export interface RangeServices {
  store: Store;
  clock: Clock;
  metrics: ApiMetrics;
}
