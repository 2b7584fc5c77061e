/**
 * Defines the command that starts a watch and its required permissions, and determines which partitions it
 * must follow.
 */
import type { RequiredPermission } from '../../../core/access/permissions.js';
import { KvorumError } from '../../../core/errors.js';
import { rangeOfPrefix } from '../../../core/protocol/model/key-range.js';
import { hasHashTag, partitionOf } from '../../../core/ring/hash.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { parseCursor, type PartitionLogPositions } from '../../cluster/watch/cursor.js';
import type { WatchTarget } from '../../cluster/watch/watch-index.js';
import type { OperationContext, Caller } from '../operation.js';
import type { BulkScheduler } from '../bulk-scheduler.js';
import type { MemoryBudget } from '../../../core/memory/memory-budget.js';

export interface WatchCommand {
  type: 'watch';
  watched: (WatchTarget & { bytes: Uint8Array })[];
  hasValues: boolean;
  /**
   * Whether the watch first delivers all existing keys. It does so only if it cannot resume from a cursor:
   * either none was given, or the changes since that cursor have been compacted.
   */
  isInitial: boolean;
  /** The cursor to resume from; '' to start at the current position. */
  since: string;
  /** The duration of a long poll; null for a stream. */
  waitMs: number | null;
}

/** A validated watch, with the partitions that it follows and the log positions at which it starts. */
interface ResolvedWatch {
  command: WatchCommand;
  clusterId: string;
  partitionCount: number;
  /** The partitions of the watched keys, in ascending order. */
  partitions: readonly number[];
  since: PartitionLogPositions | null;
}

/** An authorized watch and its dependencies, from which a `ChangeStream` or a `LongPollWatch` is created. */
export type WatchScope = ResolvedWatch &
  Pick<OperationContext, 'store' | 'clock' | 'timers'> & {
    budget: MemoryBudget;
    bulk: BulkScheduler;
    caller: Pick<Caller, 'memory'>;
  };

/**
 * Maximum number of partitions that one watch can cover. A cursor for more would not fit into a URL or a
 * header.
 */
const partitionsMax = 2_048;
/**
 * A log position that never exists. A watch that starts from it fails as if its history had been compacted.
 * No entry has epoch 1, because real epoch numbers are derived from the wall clock and are much larger.
 */
const unknownPosition = { epoch: 1, seq: 1 };

export function permissionsOfWatch({ watched }: WatchCommand): readonly RequiredPermission[] {
  return watched.map(({ bytes, isPrefix }) => ({
    verb: 'read',
    keys: isPrefix ? rangeOfPrefix(bytes) : bytes,
  }));
}

/**
 * Determines the partitions and the starting positions of a watch.
 *
 * @throws KvorumError if the command is invalid, or if the worker has no ring.
 */
export function resolveWatchPositions(command: WatchCommand, ring: RingRecord | null): ResolvedWatch {
  if (command.isInitial && command.waitMs !== null)
    throw invalidWatchError(
      'the initial and wait parameters cannot be combined; get a cursor with wait=0, then list the keys',
    );
  if (ring === null) throw new KvorumError('unavailable', 'This worker has not received a ring yet.');
  const { clusterId, partitionCount } = ring;
  const partitions = partitionsOf(command, partitionCount);
  const since = command.since === '' ? null : positionsOf(command.since, ring, partitions);
  return { command, clusterId, partitionCount, partitions, since };
}

export function invalidWatchError(problem: string): KvorumError {
  return new KvorumError('malformed-query', `Invalid query: ${problem}.`);
}

function positionsOf(cursor: string, ring: RingRecord, partitions: readonly number[]): PartitionLogPositions {
  const positions = parseCursor(cursor, ring.clusterId, ring.partitionCount);
  // A cursor of another cluster is treated like one whose history was compacted.
  if (positions === 'elsewhere') return new Map(partitions.map((partition) => [partition, unknownPosition]));
  if (positions === null || partitions.some((partition) => !positions.has(partition)))
    throw invalidWatchError('the cursor is malformed, truncated, or belongs to a watch of other keys');
  return positions;
}

function partitionsOf({ watched }: WatchCommand, partitionCount: number): readonly number[] {
  const partitions = new Set<number>();
  for (const { bytes, isPrefix } of watched) {
    if (isPrefix && !hasHashTag(bytes)) return allPartitions(partitionCount);
    partitions.add(partitionOf(bytes, partitionCount));
  }
  return [...partitions].sort((a, b) => a - b);
}

let cachedPartitions: readonly number[] = [];

/**
 * Returns the numbers of all partitions. Repeated calls return the same array, because the caches of watch
 * positions and cursors compare it by identity.
 */
function allPartitions(count: number): readonly number[] {
  if (count > partitionsMax)
    throw invalidWatchError(
      `this cluster has too many partitions (${count}) to watch them all; watch single keys or a prefix with a {tag}`,
    );
  if (cachedPartitions.length !== count)
    cachedPartitions = Array.from({ length: count }, (_, partition) => partition);
  return cachedPartitions;
}
