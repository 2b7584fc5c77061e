/**
 * Loads the table state that queue operations need, in addition to the keys that their transaction specifies.
 */
import { toKeyString } from '../../core/protocol/wire/entry.js';
import { expiryRecordKey } from '../../core/protocol/model/expiry.js';
import { attemptsKey } from '../../core/protocol/model/job-records.js';
import type { KeyRange } from '../../core/protocol/model/key-range.js';
import { claimKey, claimRecordRange } from '../../core/protocol/model/queue.js';
import type { Transaction } from '../../core/protocol/model/transaction.js';
import type { ReplicaMachine } from '../../core/replication/replica-machine.js';
import type { Table } from '../ports.js';

const jobsPerRead = 256;
/** Number of keys read from the end of a queue. Clients can also store keys other than jobs there. */
const tailKeys = 64;
const claimsPerRead = 1_024;
/** Maximum number of table scans per event loop iteration, for a queue that starts with many claimed jobs. */
const maxReadsPerIteration = 16;
const readDefaults = { isReverse: false, bytesMax: Infinity, consistency: 'linearizable' } as const;

export class QueueLookup {
  constructor(
    private readonly table: Table,
    private readonly machine: ReplicaMachine,
  ) {}

  /**
   * Returns the keys of the jobs that a transaction will claim, and their internal keys. `long` means that
   * the scan is incomplete; a retry continues it.
   */
  claimedKeys(partition: number, { operations }: Transaction): Uint8Array[] | 'corrupt' | 'long' {
    if (!this.loadTails(partition, operations)) return 'corrupt';
    const keys: Uint8Array[] = [];
    for (const { type, key } of operations) {
      if (type !== 'claim') continue;
      const found = this.find(partition, key);
      if (found !== 'found') return found;
      const job = this.machine.queues.first(partition, key);
      if (job !== null) keys.push(job, expiryRecordKey(job), claimKey(job), attemptsKey(job));
    }
    return keys;
  }

  /** Loads the last job numbers of the queues that a transaction appends to. Returns false on corruption. */
  private loadTails(partition: number, operations: Transaction['operations']): boolean {
    const queues = operations.filter(({ type }) => type === 'append').map(({ key }) => key);
    if (queues.length === 0) return true;
    let isIntact = true;
    this.machine.queues.loadTails(partition, queues, (range) => {
      const read = { ...readDefaults, range, wanted: 'keys', isReverse: true, limit: tailKeys } as const;
      const found = this.table.readRange(partition, read);
      if (found === 'corrupt') isIntact = false;
      return found === 'corrupt' ? [] : found.rows.map(({ key }) => toKeyString(key));
    });
    return isIntact;
  }

  /**
   * Scans a queue until it finds an unclaimed job or reaches the end. Returns `long` if the scan limit is
   * reached first.
   */
  private find(partition: number, queue: Uint8Array): 'found' | 'corrupt' | 'long' {
    const { queues } = this.machine;
    for (let reads = 0; reads < maxReadsPerIteration; reads += 1) {
      const range = queues.unread(partition, queue);
      if (range === null) return 'found';
      const jobs = this.table.readRange(partition, {
        ...readDefaults,
        range,
        wanted: 'keys',
        limit: jobsPerRead,
      });
      if (jobs === 'corrupt') return jobs;
      const claimRange: KeyRange = claimRecordRange(range.start, jobs.next ?? range.end);
      const read = { ...readDefaults, range: claimRange, wanted: 'values', limit: claimsPerRead } as const;
      const claims = this.table.readRange(partition, read);
      if (claims === 'corrupt') return claims;
      queues.found(partition, queue, { jobs, claims });
    }
    return queues.unread(partition, queue) === null ? 'found' : 'long';
  }
}
