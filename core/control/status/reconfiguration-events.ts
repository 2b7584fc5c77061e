/**
 * Groups reconfiguration outcomes into log events, so that a failover of 64 partitions that is committed at
 * once produces one line instead of 64.
 */
import type { LogFields } from '../../log-event.js';
import type { ReconfigurationOutcome } from '../reconfiguration-task.js';

export interface ReconfigurationEvent {
  message: string;
  fields: LogFields;
}

interface OutcomeGroup {
  outcome: ReconfigurationOutcome;
  partitions: number[];
  tookMs: number;
}

export class ReconfigurationEventBatcher {
  private readonly groups = new Map<string, OutcomeGroup>();

  add(outcome: ReconfigurationOutcome): void {
    const { task, done, reason, epoch, tookMs } = outcome;
    const key = [task.kind, done, epoch, done ? '' : reason].join(' ');
    const group = this.groups.get(key) ?? { outcome, partitions: [], tookMs: 0 };
    this.groups.set(key, group);
    group.partitions.push(task.partition);
    group.tookMs = Math.max(group.tookMs, tookMs);
  }

  /**
   * Returns and clears the pending log events, one per group of partitions with the same reconfiguration
   * outcome. An event's `tookMs` field is the longest reconfiguration time in its group, in milliseconds.
   */
  take(): ReconfigurationEvent[] {
    const events = [...this.groups.values()].map(({ outcome, partitions, tookMs }): ReconfigurationEvent => {
      const { task, done, reason, epoch } = outcome;
      const fields = {
        kind: task.kind,
        count: partitions.length,
        partitions: formatNumberRanges(partitions),
        epoch,
        tookMs: Math.round(tookMs),
      };
      const message = done ? 'partitions reconfigured' : 'reconfiguration failed';
      if (done) return { message, fields: { event: 'partitions_reconfigured', ...fields } };
      return { message, fields: { event: 'reconfiguration_failed', ...fields, reason } };
    });
    this.groups.clear();
    return events;
  }
}

/** Formats numbers as sorted ranges, such as `0-2,5,8-9`. */
export function formatNumberRanges(numbers: readonly number[]): string {
  const sorted = [...numbers].sort((a, b) => a - b);
  const ranges: string[] = [];
  for (let start = 0; start < sorted.length;) {
    let end = start;
    while (sorted[end + 1] === (sorted[end] ?? 0) + 1) end += 1;
    ranges.push(start === end ? `${sorted[start]}` : `${sorted[start]}-${sorted[end]}`);
    start = end + 1;
  }
  return ranges.join(',');
}
