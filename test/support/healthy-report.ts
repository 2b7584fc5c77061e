/** The health signal of a worker without any delay. */
import type { HealthReport } from '../../core/protocol/model/degradation.js';

export const healthyReport: HealthReport = {
  disk: { medianMs: 0, maxMs: 0 },
  network: [],
  isDiskStalled: false,
  busyMs: { disk: 0, network: 0 },
};
