/** Describes a degraded worker: one that is running, but is too slow or too poorly connected to serve clients. */
import type { WorkerId } from '../../ring/ring-record.js';

/** The likely causes. To its peers, a process that stalls as a whole looks like a faulty network. */
export const suspects = ['disk', 'network'] as const;
export type Suspect = (typeof suspects)[number];

export interface DegradedWorker {
  id: WorkerId;
  suspect: Suspect;
}
