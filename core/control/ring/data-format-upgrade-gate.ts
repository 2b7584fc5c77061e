/**
 * Decides when the cluster switches to a new data format. The previous release cannot read that format, so
 * the switch makes a rollback impossible.
 *
 * After an upgrade the format stays unchanged for `rollbackWindowMs`, and is then raised once every worker is
 * up. A new cluster starts with the latest format.
 */
import { latestDataFormat, oldestDataFormat } from '../../ring/data-format.js';
import type { RingRecord } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { WorkerDirectory, WorkerRecord } from '../workers/worker-directory.js';
import { dataFormatCapability } from '../../protocol/model/negotiation.js';

/**
 * Returns whether a worker is known to support the given data format version. Every worker supports the
 * oldest version.
 */
function supportsDataFormat({ capabilities }: WorkerRecord, format: number): boolean {
  return format <= oldestDataFormat || capabilities?.includes(dataFormatCapability(format)) === true;
}

/** Returns whether a worker's current process has reported that it does not read the given data format. */
export function lacksDataFormat(worker: WorkerRecord, format: number): boolean {
  return worker.capabilities !== null && !supportsDataFormat(worker, format);
}

/** Returns the latest data format that all of the given workers read. */
export function latestCommonDataFormat(workers: readonly WorkerRecord[]): number {
  const isCommon = (format: number) => workers.every((worker) => supportsDataFormat(worker, format));
  let format = latestDataFormat();
  while (!isCommon(format)) format -= 1;
  return format;
}

/** Returns whether every member and every expected worker is up and reads the latest format. */
export function allWorkersReadLatestFormat(record: RingRecord, workers: WorkerDirectory): boolean {
  if (!isRuleEnabled('format-gate-needs-all-workers')) return true;
  const expected = workers.all().filter((worker) => worker.expected !== null);
  const ids = new Set([...Object.keys(record.members), ...expected.map(({ id }) => id)]);
  return [...ids].every((id) => {
    const worker = workers.get(id);
    return worker?.liveness === 'alive' && supportsDataFormat(worker, latestDataFormat());
  });
}

/** Returns whether a worker has sent a heartbeat, but is not known to read the latest format. */
function mayRunPreviousRelease(worker: WorkerRecord): boolean {
  return worker.bootId !== '' && !supportsDataFormat(worker, latestDataFormat());
}

export class DataFormatUpgradeGate {
  /**
   * Monotonic time at which the rollback window started, in milliseconds. The cluster switches to the latest
   * data format only after that window. Reset to null whenever a worker may run the previous release.
   */
  private supportedSince: number | null = null;

  constructor(
    private readonly rollbackWindowMs: number,
    private readonly workers: WorkerDirectory,
  ) {}

  /**
   * Returns whether the cluster should switch to the latest data format now. Call it in every planning pass.
   */
  isDue(record: RingRecord, now: number): boolean {
    if (record.formatVersion >= latestDataFormat()) return false;
    if (this.workers.all().some(mayRunPreviousRelease)) {
      this.supportedSince = null;
      return false;
    }
    this.supportedSince ??= now;
    const isOver = now - this.supportedSince >= this.rollbackWindowMs;
    return isOver && allWorkersReadLatestFormat(record, this.workers);
  }
}
