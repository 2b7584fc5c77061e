/** Reads what a transaction needs from the job index: the table's entries, overlaid with the unapplied ones. */
import type { IndexReads } from '../../core/operations/definition.js';
import { definitionOf } from '../../core/operations/registry.js';
import { deadLetterQueueOf, jobNumberOf } from '../../core/protocol/model/queue.js';
import type { TransactionOperation } from '../../core/protocol/model/transaction-operations.js';
import { toKeyString } from '../../core/protocol/wire/log-entry.js';
import type { LeaderState } from '../../core/replication/state/leader.js';
import type { StoredJobs } from '../ports.js';

/** Performs the `indexRead` of each operation. */
export function readQueues(
  operations: readonly TransactionOperation[],
  stored: StoredJobs,
  leader: Pick<LeaderState, 'indexOverlay' | 'locks'>,
): IndexReads {
  const reads: IndexReads = { head: new Map(), tail: new Map(), summary: new Map() };
  const locked = leader.locks?.jobs;
  for (const operation of operations) {
    const { indexRead } = definitionOf(operation);
    const queue = toKeyString(operation.key);
    const overlay = leader.indexOverlay.of(queue);
    if (indexRead === 'head') {
      if (reads.head.has(queue)) continue;
      const first = overlay.firstReady(stored.readyIds(queue, overlay.supersededThrough));
      if (first === undefined) continue;
      const prepared = locked?.findPrepared(queue, first, (id) => {
        if (overlay.changes.has(id)) return 'log';
        return stored.stateOf(queue, id) === undefined ? 'nowhere' : 'table';
      });
      reads.head.set(queue, { job: queue + first, preparedAhead: prepared && queue + prepared });
    } else if (indexRead === 'tail') {
      if (reads.tail.has(queue)) continue;
      const lastStored = jobNumberOf(stored.lastId(queue));
      reads.tail.set(queue, Math.max(lastStored, overlay.lastNumber, locked?.lastNumber(queue) ?? 0));
    } else if (indexRead === 'summary') {
      for (const name of [queue, deadLetterQueueOf(queue)]) {
        if (reads.summary.has(name)) continue;
        const recent = leader.indexOverlay.of(name);
        reads.summary.set(name, recent.addTo(stored.summarize(name, [...recent.changes.keys()])));
      }
    }
  }
  return reads;
}
