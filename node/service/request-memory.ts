/** Reserves memory for the results of reads. */
import { type Reservation, requestOverheadBytes } from '../../core/memory/memory-budget.js';
import type { NotAppliedOutcome } from '../../core/protocol/model/operation.js';
import type { RangeQuery, RangeResult } from '../../core/protocol/model/range-query.js';
import { overloadedOutcome } from '../../core/rejections.js';
import type { KvBackend } from '../ports.js';
import { thresholds } from '../../core/performance-thresholds.js';

/** The memory for each byte of a result, which exists both as stored bytes and as JSON. */
export const resultFactor = 2;
/** Approximate size of an entry in a `Map`, without the content of its key, in bytes. */
export const mapEntryBytes = 64;
/** Approximate size of the objects for each key or prefix of a watch after the first, in bytes. */
export const watchTargetBytes = 512;
export const outOfMemory = overloadedOutcome('request_memory');

/** The expected size of a listed key, and of the first round of a listing with values, in bytes. */
const expectedBytes = { key: 256, values: 512 * 1024 };

/** Calls `run` when `memory` has grown by `bytes`, or else `rejected`. */
export function whenReserved(
  memory: Reservation,
  bytes: number,
  rejected: (outcome: NotAppliedOutcome) => void,
  run: () => void,
): void {
  memory.growWhenFree(bytes, (isGranted) => (isGranted ? run() : rejected(outOfMemory)));
}

/** Reads a page of keys into `memory`, which can be reused for the next page. If memory is scarce, the page is short. */
export function listWithin(
  memory: Reservation,
  store: Pick<KvBackend, 'list'>,
  query: RangeQuery,
  done: (result: RangeResult) => void,
): void {
  const expected = query.wanted === 'values' ? expectedBytes.values : query.limit * expectedBytes.key;
  const reserve = (heldBytes: number) => memory.growTo(resultFactor * heldBytes);
  const missing = Math.max(0, resultFactor * expected - memory.bytes);
  whenReserved(memory, missing, done, () => store.list({ ...query, reserve }, done));
}

/** Returns the memory for the operations in flight of a request that has `count` of them, in bytes. */
export function inFlightBytes(count: number): number {
  return Math.min(count, thresholds.batchWritesInFlight) * requestOverheadBytes;
}
