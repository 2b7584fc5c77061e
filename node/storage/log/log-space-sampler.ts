/**
 * Estimates the disk space that each partition occupies in the log file.
 *
 * Partitions share blocks but are compacted separately, so a small entry of a quiet partition can be the only one
 * that keeps a block in use. The space of a record is therefore divided among its remaining entries.
 */
import type { LogSpaceEstimate } from '../../../core/replication/state/history-quota.js';
import { blockBytes, maxRecordBlocks } from './log-block.js';
import type { ReplicaLogState } from './log-commands.js';
import type { LogFile } from './log-file.js';

/** Number of calls over which the partitions are spread, so that no call delays requests. */
export const samplingRounds = 64;
const samplesMax = 1_024;
/** Its multiples vary the position of the samples, which a periodic workload could otherwise match. */
const goldenRatio = (1 + Math.sqrt(5)) / 2;

export class LogSpaceSampler {
  private readonly estimates = new Map<number, LogSpaceEstimate>();
  private round = 0;

  constructor(private readonly file: LogFile) {}

  /** Updates some of the estimates, and returns all of them by partition. */
  sample(): ReadonlyMap<number, LogSpaceEstimate> {
    this.round = (this.round + 1) % samplingRounds;
    for (const replica of this.file.replicas())
      if (replica.partition % samplingRounds === this.round)
        this.estimates.set(replica.partition, this.measure(replica));
    return this.estimates;
  }

  private measure({ baseSeq, index }: Readonly<ReplicaLogState>): LogSpaceEstimate {
    const entries = index.lastSeq - baseSeq;
    const samples = Math.min(entries, samplesMax);
    const step = Math.max(1, entries / samplesMax);
    const bytesAfter = [0];
    let bytes = 0;
    for (let sample = samples - 1; sample >= 0; sample -= 1) {
      const offset = Math.floor((sample + ((sample * goldenRatio) % 1)) * step);
      const [record] = index.lookup(baseSeq + 1 + offset, 1);
      const blocks = record === undefined ? 0 : this.file.slots.blocksPerEntry(record);
      // A larger record is filled by one entry, which is not representative of its neighbors.
      bytes += Math.min(maxRecordBlocks, blocks) * blockBytes * step;
      bytesAfter.push(bytes);
    }
    return { baseSeq, step, bytesAfter: bytesAfter.reverse() };
  }
}
