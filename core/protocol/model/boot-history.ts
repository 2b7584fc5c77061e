/** Detects a stale disk by comparing the boot history of a local store with its last known state. */
import type { PeerBootRecord, BootRecord } from '../messages/log-writer-command.js';
import { isRuleEnabled } from '../../safety-rules.js';

/**
 * Prefix with which a worker marks its `distrustReason` as non-urgent: its local store must be replaced, but
 * keeps voting until the controller revokes its vote.
 *
 * A prefix is used because a released message format cannot gain a field. Controllers of release 0.2.0 give
 * it no special meaning.
 */
export const retiringStoreReasonPrefix = 'retiring: ';

/** The last known state of a local store: its latest boot and its durable position. */
export interface LastKnownBoot {
  bootCount: number;
  runId: string;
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
  const at = runs.findIndex(({ runId }) => runId === lastKnown.runId);
  const next = at < 0 ? undefined : runs[at + 1];
  const isShort = next !== undefined && next.startPosition < lastKnown.position;
  return isShort ? 'its disk is stale: earlier writes are missing' : '';
}

/**
 * Returns whether a boot is consistent with a boot history: it is listed, or predates the oldest listed boot.
 */
export function isBootInHistory(
  run: Pick<PeerBootRecord, 'bootCount' | 'runId'>,
  runs: readonly BootRecord[],
): boolean {
  const { bootCount, runId } = run;
  if (runs.some((listed) => listed.runId === runId)) return true;
  const [first] = runs;
  return first === undefined || bootCount < first.bootCount;
}
