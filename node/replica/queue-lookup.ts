/** Reads what a transaction needs from the job index: the table's entries, overlaid with the unapplied ones. */
import type { IndexReads } from '../../core/operations/definition.js';
import { definitionOf } from '../../core/operations/registry.js';
import { deadLetterQueueOf, jobNumberOf, parseJobKey } from '../../core/protocol/model/queue.js';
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
  const lockedIds = lockedJobsByQueue(leader.locks);
  for (const operation of operations) {
    const { indexRead } = definitionOf(operation);
    const queue = toKeyString(operation.key);
    const overlay = leader.indexOverlay.of(queue);
    const locked = lockedIds.get(queue) ?? [];
    if (indexRead === 'head') {
      const first = overlay.firstReady(stored.readyIds(queue, overlay.supersededThrough));
      if (first === undefined) continue;
      const prepared = locked.find(
        (id) => id < first && !overlay.changes.has(id) && !stored.stateOf(queue, id),
      );
      reads.head.set(queue, { job: queue + first, preparedAhead: prepared && queue + prepared });
    } else if (indexRead === 'tail') {
      if (reads.tail.has(queue)) continue;
      const ids = [stored.lastId(queue), ...locked];
      reads.tail.set(
        queue,
        ids.reduce((last, id) => Math.max(last, jobNumberOf(id)), overlay.lastNumber),
      );
    } else if (indexRead === 'summary') {
      for (const name of [queue, deadLetterQueueOf(queue)]) {
        const recent = leader.indexOverlay.of(name);
        reads.summary.set(name, recent.addTo(stored.summarize(name, [...recent.changes.keys()])));
      }
    }
  }
  return reads;
}

/** Returns the IDs of the jobs that open cross-partition transactions create, overwrite or delete. */
function lockedJobsByQueue(locks: LeaderState['locks']): Map<string, string[]> {
  const byQueue = new Map<string, string[]>();
  for (const key of locks?.exclusiveKeys() ?? []) {
    const name = parseJobKey(key);
    if (name === null) continue;
    const ids = byQueue.get(name.queue) ?? [];
    ids.push(name.id);
    byQueue.set(name.queue, ids);
  }
  return byQueue;
}
