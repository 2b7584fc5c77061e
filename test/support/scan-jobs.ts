/** A model of the job index, which scans all rows. */
import { indexedJobOf } from '../../core/protocol/model/job-records.js';
import type { Row } from '../../core/protocol/model/operation.js';
import { parseJobKey } from '../../core/protocol/model/queue.js';
import type { StoredJobs } from '../../node/ports.js';

export function scanJobs(rows: Iterable<[string, Pick<Row, 'metadata'>]>): StoredJobs {
  const jobs = [...rows].flatMap(([key, { metadata }]) => {
    const name = parseJobKey(key);
    return name === null ? [] : [{ ...name, ...indexedJobOf(metadata) }];
  });
  jobs.sort((one, other) => (one.id < other.id ? -1 : 1));
  const jobsOf = (name: string) => jobs.filter(({ queue }) => queue === name);
  return {
    readyIds: (queue, after) =>
      jobsOf(queue).flatMap(({ id, state }) => (state === 'ready' && id > after ? id : [])),
    lastId: (queue) => jobsOf(queue).findLast(({ id }) => id < '1')?.id ?? '',
    stateOf: (queue, id) => jobsOf(queue).find((job) => job.id === id)?.state,
    summarize(queue, excludedIds) {
      const summary = { ready: 0, delayed: 0, claimed: 0, oldestReadyAt: Infinity };
      for (const { state, since } of jobsOf(queue).filter(({ id }) => !excludedIds.includes(id))) {
        summary[state] += 1;
        if (state === 'ready') summary.oldestReadyAt = Math.min(summary.oldestReadyAt, since);
      }
      return summary;
    },
  };
}
