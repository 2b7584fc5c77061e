/** Interface through which `RingUpdater` reads and updates the metadata that is persisted with the ring. */
import type { RingMetadata } from '../../ring/ring-metadata.js';
import type { RingRecord } from '../../ring/ring-record.js';
import type { WorkerRecord } from '../workers/worker-directory.js';

export interface RingMetadataProvider {
  inherit(buildMetadata: RingMetadata | null): void;
  buildMetadata(record: RingRecord): RingMetadata;
  /**
   * Starts a new cluster incarnation, when the ring is created or recovered. `homes` lists the other
   * deployment IDs that its local stores come from.
   */
  startIncarnation(homes: readonly string[], epochsAbove: number): void;
  saved(now: number): void;
  /** Returns whether this worker's state can be trusted as evidence that the ring is outdated. */
  isEvidence(worker: WorkerRecord, record: RingRecord): boolean;
}
