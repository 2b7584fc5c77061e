/** Checks mutual exclusion and fencing tokens of locks and job claims. */
import { compareVersions, formatVersion, type Finding } from '../../../simulation/checkers/history.js';
import { groupByKey, type History, type Hold } from '../history.js';

/**
 * Checks that an application has stopped working before the holder of a greater token starts. A paused process
 * cannot stop, so it has until shortly after it resumes, and `withLock` must then report the loss.
 */
export function checkExclusion(history: History): Finding {
  for (const [key, holds] of groupByKey(history.holds)) {
    const inOrder = holds.toSorted((a, b) => compareVersions(a.token, b.token));
    let next: Hold | undefined;
    for (const hold of inOrder.toReversed()) {
      if (next !== undefined) {
        const [older, newer] = [hold, next].map(({ holder, token }) => `${holder} (${formatVersion(token)})`);
        if (compareVersions(hold.token, next.token) === 0)
          return `${older} and ${newer} have the same token for ${key}`;
        if (hold.end > next.start && hold.end > mustStopBy(history, hold, next.start))
          return `${older} still held ${key} after ${newer} had started`;
      }
      if (next === undefined || hold.start < next.start) next = hold;
    }
  }
  return undefined;
}

function mustStopBy({ pauses }: History, hold: Hold, takenOverAt: number): number {
  if (hold.confirmed === true) return takenOverAt;
  let deadline = takenOverAt;
  for (const { actor = hold.holder, start, end } of pauses)
    if (actor === hold.holder && start <= deadline) deadline = Math.max(deadline, end + hold.noticeMs);
  return deadline;
}
