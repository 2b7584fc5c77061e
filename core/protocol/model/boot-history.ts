/** Detects a stale disk by comparing the boot history of a local store with its last known state. */
import type { PeerBootRecord, BootRecord } from '../messages/log-writer-command.js';
import { isRuleEnabled } from '../../safety-rules.js';

/**
 * The last observed state of a worker's disk, used to detect a rollback. It consists of the worker's latest
 * process start (`bootCount` and `bootId`) and the write counter of its log file (`position`).
 */
export interface LastKnownBoot {
  bootCount: number;
  bootId: string;
  position: number;
}

/**
 * Checks whether a disk was rolled back, by comparing its history of process starts, `runs`, with the state
 * that it last reported. Returns a description of the mismatch, or '' if there is none.
 *
 * On an intact disk, the write position never decreases, and each process starts at the position that the
 * previous one reached.
 */
export function detectStaleDisk(lastKnown: LastKnownBoot, runs: readonly BootRecord[]): string {
  if (!isRuleEnabled('stale-disk-has-no-vote')) return '';
  if (!isBootInHistory(lastKnown, runs)) return 'its disk is stale: a known boot is missing from its history';
  const at = runs.findIndex(({ bootId }) => bootId === lastKnown.bootId);
  const next = at < 0 ? undefined : runs[at + 1];
  const isShort = next !== undefined && next.startPosition < lastKnown.position;
  return isShort ? 'its disk is stale: earlier writes are missing' : '';
}

/**
 * Checks a previously observed process start, `run`, against `runs`, the history of process starts on a
 * worker's disk. Returns true if the history contains `run`, or if `run` is too old to still be listed. False
 * indicates that the disk was rolled back.
 */
export function isBootInHistory(
  run: Pick<PeerBootRecord, 'bootCount' | 'bootId'>,
  runs: readonly BootRecord[],
): boolean {
  const { bootCount, bootId } = run;
  if (runs.some((listed) => listed.bootId === bootId)) return true;
  const [first] = runs;
  return first === undefined || bootCount < first.bootCount;
}
