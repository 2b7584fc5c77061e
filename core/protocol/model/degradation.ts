/** Describes a degraded worker, which is running but is too slow or too poorly connected to serve clients. */
import type { WorkerId } from '../../ring/ring-record.js';

/** The likely causes. To its peers, a process that stalls as a whole looks like a faulty network. */
export const suspects = ['disk', 'network'] as const;
export type Suspect = (typeof suspects)[number];

export interface DegradedWorker {
  id: WorkerId;
  suspect: Suspect;
}

/** How long a worker has recently waited for its disk or for a peer, in milliseconds. */
export interface Delay {
  /** The median of the recent samples. A pause of less than a second does not affect it. */
  medianMs: number;
  maxMs: number;
}

/** A worker's measurements of about the last two seconds. */
export interface HealthReport {
  disk: Delay;
  /** Whether the disk is so slow that writes miss the request deadline. */
  isDiskStalled: boolean;
  /** The round-trip time to each other member of the ring. */
  network: (Delay & { id: WorkerId })[];
  /** The delay that is explained by the worker's load, or by a lack of CPU on its host. */
  busyMs: Record<Suspect, number>;
}
