/** Exposes every protocol limit as a setting, with the same name in the launcher, controller and worker. */
import { defaultLimits, limitProblems, valueBytesMost } from '../../core/limits.js';
import type { Limits } from '../../core/limits.js';
import { byteSize, duration, integer } from './setting.js';
import type { Range, Setting } from './setting.js';

export type LimitSettings = { [K in keyof Limits]: Setting<number> };

const descriptions: Record<keyof Limits, string> = {
  leaseMs: 'how long a backup lets the primary answer reads without asking',
  leaseRenewalMs: 'how often a primary whose keys are read renews its leases',
  leaseIdleMs: 'a partition nobody has read for this long renews no leases',
  idleRenewalMs: 'how often a primary speaks to the backups of an idle partition',
  leaseMarginMs: 'taken off each lease for clocks that run at different rates',
  requestDeadlineMs: 'how long a request may take before it is given up',
  heartbeatMs: 'how often a worker reports to the controller',
  suspicionMs: 'silence after which the controller probes a worker',
  probeMs: 'how long one probe may take',
  probesMax: 'probes without an answer before a worker counts as dead',
  replacementDelayMs: 'how long a worker may be away before its replicas are rebuilt elsewhere',
  peerSilentMs:
    'silence after which a stream between two processes is closed; a silent primary fails over no sooner',
  peerConnectMs: 'how long connecting to a process may take, before it says hello',
  casMs: 'how long the ring store may take for one change',
  fenceMs: 'how long the controller waits for promises',
  syncProgressMs: 'a sync without progress is given up after this',
  commitReadyMs: 'partitions of a batch that are ready wait at most this for the rest',
  holdMs: 'how long a planned move may hold writes back',
  tickMs: 'how often the machines are woken without a message',
  logBytesPerPartitionMax: 'log kept for replicas that lag behind, per partition',
  historyBytes: 'log of one worker kept for those who watch, while there is room',
  peerQueueBytesMax: 'what waits to be sent to one peer before its stream is dropped; 32 MiB at least',
  uncommittedEntriesMax: 'writes of one partition that are under way',
  uncommittedBytesMax: 'bytes of the writes of one partition that are under way',
  applyDelayMs: 'how long writes are gathered before the table takes them',
  applyLagBytesMax: 'bytes that the table may lag behind the log; 32 MiB at least',
  applyLagEntriesMax: 'committed entries that the table may lag behind the log',
  knownRowsBytesMax: 'bytes of keys and values that primaries remember, to spare looking into the table',
  syncBytesMax: 'largest gap filled from the log; a larger one is a full copy',
  idempotencyMs: 'how long an idempotency key is remembered',
  idempotencyKeysPerPartitionMax: 'idempotency keys remembered per partition, but for young ones',
  idempotencyLeastMs: 'how long an idempotency key is remembered however many there are',
  rollbackWindowMs: 'how long after an upgrade one can go back to the release before',
  copiesMax: 'full copies at once',
  copyBytesPerSecondMax: 'bytes per second of full copies',
  diskReserveBytes: 'writes are refused while the disk has less room; on a small disk a twentieth of it',
  keyBytesMax: 'longest key',
  valueBytesMax: 'largest value',
};

/**
 * Minimum values of the limits that are safe to raise but dangerous to lower. With smaller values,
 * connections, probes and ring updates time out before a response can arrive, all writes are rejected, or the
 * disk fills up completely.
 */
const least: Partial<Record<keyof Limits, number>> = {
  heartbeatMs: 50,
  probeMs: 50,
  peerSilentMs: 300,
  peerConnectMs: 100,
  casMs: 100,
  syncProgressMs: 100,
  holdMs: 100,
  logBytesPerPartitionMax: 1024 * 1024,
  applyLagEntriesMax: 1_000,
  copyBytesPerSecondMax: 64 * 1024,
  diskReserveBytes: 16 * 1024 * 1024,
};

const group = 'Times and bounds:';

function limitSetting(key: keyof Limits): Setting<number> {
  const range: Range = { min: least[key] ?? 1, max: Number.MAX_SAFE_INTEGER };
  const shared = { description: descriptions[key], group, range };
  if (key.endsWith('Ms')) return duration({ ...shared, defaultMs: defaultLimits[key] });
  if (key.includes('Bytes')) return byteSize({ ...shared, default: defaultLimits[key] });
  return integer({ ...shared, default: defaultLimits[key] });
}

const limitKeys = Object.keys(defaultLimits) as (keyof Limits)[];

export const limitSettings = Object.fromEntries(
  limitKeys.map((key) => [key, limitSetting(key)]),
) as LimitSettings;

/**
 * Minimum size of the peer queue and apply lag limits: twice the largest value that any configuration allows,
 * because such values may have been stored before the limits were lowered. Otherwise a peer connection would
 * close on every attempt to send one, and a replica that cannot accept it would never catch up.
 */
const valuesBytesLeast = 2 * valueBytesMost;

/** Command-line options with which a cluster accepts every value that a backup can contain. */
export const largestValueOptions: readonly string[] = [
  ...['--value-bytes-max', String(valueBytesMost)],
  ...['--uncommitted-bytes-max', '--sync-bytes-max', '--peer-queue-bytes-max'].flatMap((option) => [
    option,
    String(3 * valueBytesMost),
  ]),
];

/** Extracts and validates the limits, and raises the two buffer limits to at least `valuesBytesLeast`. */
export function limitsOf(values: Limits): { limits: Limits; problems: string[] } {
  const limits = Object.fromEntries(limitKeys.map((key) => [key, values[key]])) as unknown as Limits;
  const problems = limitProblems(limits);
  for (const key of ['peerQueueBytesMax', 'applyLagBytesMax'] as const)
    limits[key] = Math.max(limits[key], valuesBytesLeast);
  return { limits, problems };
}
