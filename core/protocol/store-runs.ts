/** The list of its runs that a store keeps, by which it is told from an older image of itself. */
import type { PeerRun, StoreRun } from './log-command.js';
import { holds } from '../rules.js';

/**
 * Starts the `doubt` of a store report if the store must be replaced but keeps its vote until the controller
 * revokes it. It is part of the text because a released message cannot gain a field. A controller of release
 * 0.2.0 treats it as any other doubt.
 */
export const retiringPrefix = 'retiring: ';

/** What was heard of a store: its newest run, and the durable position of its log. */
export interface HeardRun {
  bootCount: number;
  runId: string;
  position: number;
}

/**
 * Why a store with these runs is an older image of the one that was heard of; '' if it may be the same.
 * Within a run a position only grows, and the next run begins with what was reached.
 */
export function doubtByRuns(heard: HeardRun, runs: readonly StoreRun[]): string {
  if (!holds('older-image-by-runs')) return '';
  if (!isRunOf(heard, runs)) return 'it is an older image: it lacks a run that was seen';
  const at = runs.findIndex(({ runId }) => runId === heard.runId);
  const next = at < 0 ? undefined : runs[at + 1];
  const isShort = next !== undefined && next.begunAt < heard.position;
  return isShort ? 'it is an older image: it lacks what it had written' : '';
}

/** Returns whether a store may have had a run: it is listed, or older than the oldest listed run. */
export function isRunOf(run: Pick<PeerRun, 'bootCount' | 'runId'>, runs: readonly StoreRun[]): boolean {
  const { bootCount, runId } = run;
  if (runs.some((listed) => listed.runId === runId)) return true;
  const [first] = runs;
  return first === undefined || bootCount < first.bootCount;
}
