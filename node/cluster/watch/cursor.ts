/**
 * Watch cursors: opaque resume tokens that encode a log position per watched partition. A cursor references
 * no worker or ring, so it is valid on any worker and after partitions move.
 *
 *   1.<base64url of varints: cluster ID hash, partition count, all-partitions flag, entry count, then per
 *     entry: partition delta, zigzag epoch delta, seq>
 *
 * When all partitions are watched, empty ones are omitted.
 */
import { Buffer } from 'node:buffer';
import { emptyLogPosition } from '../../../core/protocol/messages/change-feed-message.js';
import { hashBytes } from '../../../core/ring/hash.js';
import type { Version } from '../../../core/protocol/model/operation.js';

/** The log position that a watch has reached in each of its partitions. */
export type PartitionLogPositions = ReadonlyMap<number, Version>;

const formatPrefix = '1.';
/**
 * Varint base (LEB128): seven bits per byte, least significant first, with the high bit as continuation flag.
 */
const base = 128;
const partitionsMax = 65_536;

/**
 * The arguments and result of the last `formatCursor` call, which encodes a watch's resume token. Watches on
 * the same partitions usually pass the same `positions` object, so the token is encoded only once for all of
 * them.
 */
let cached = { clusterId: '', partitionCount: 0, positions: new Map() as PartitionLogPositions, text: '' };

export function formatCursor(
  clusterId: string,
  partitionCount: number,
  positions: PartitionLogPositions,
): string {
  const isCached = cached.positions === positions && cached.partitionCount === partitionCount;
  if (isCached && cached.clusterId === clusterId) return cached.text;
  cached = { clusterId, partitionCount, positions, text: encodeCursor(clusterId, partitionCount, positions) };
  return cached.text;
}

function encodeCursor(clusterId: string, partitionCount: number, positions: PartitionLogPositions): string {
  const bytes: number[] = [];
  const add = (number: number) => {
    let rest = number;
    for (; rest >= base; rest = Math.floor(rest / base)) bytes.push((rest % base) + base);
    bytes.push(rest);
  };
  const isAll = positions.size === partitionCount;
  const listed = [...positions].filter(([, { seq }]) => seq > 0 || !isAll).sort(([a], [b]) => a - b);
  add(hashClusterId(clusterId));
  add(partitionCount);
  add(isAll ? 1 : 0);
  add(listed.length);
  let before = { partition: -1, epoch: 0 };
  for (const [partition, { epoch, seq }] of listed) {
    const epochDelta = epoch - before.epoch;
    add(partition - before.partition);
    add(epochDelta < 0 ? -2 * epochDelta - 1 : 2 * epochDelta);
    add(seq);
    before = { partition, epoch };
  }
  return formatPrefix + Buffer.from(bytes).toString('base64url');
}

/**
 * Decodes a cursor.
 *
 * @returns The positions, null if the cursor is malformed or truncated, or `elsewhere` if it belongs to
 *   another cluster, such as the one whose backup this cluster was restored from.
 */
export function parseCursor(
  text: string,
  clusterId: string,
  partitionCount: number,
): PartitionLogPositions | 'elsewhere' | null {
  if (!text.startsWith(formatPrefix) || !/^[\w-]*$/.test(text.slice(formatPrefix.length))) return null;
  const bytes = Buffer.from(text.slice(formatPrefix.length), 'base64url');
  let at = 0;
  const read = (): number => {
    let number = 0;
    for (let scale = 1; ; scale *= base) {
      const byte = bytes[at] ?? NaN;
      at += 1;
      number += (byte % base) * scale;
      if (!(byte >= base)) return number;
    }
  };
  const [clusterHash, count] = [read(), read()];
  if (!Number.isSafeInteger(clusterHash) || !(count >= 1 && count <= partitionsMax)) return null;
  const positions = new Map<number, Version>();
  // The count is the client's, so it must not determine the amount of work.
  if (read() === 1 && count === partitionCount)
    for (let partition = 0; partition < count; partition += 1) positions.set(partition, emptyLogPosition);
  const listed = read();
  if (!(listed <= Math.min(count, bytes.length))) return null;
  let [partition, epoch] = [-1, 0];
  for (let index = 0; index < listed; index += 1) {
    partition += read();
    const epochDelta = read();
    epoch += epochDelta % 2 === 1 ? -(epochDelta + 1) / 2 : epochDelta / 2;
    positions.set(partition, { epoch, seq: read() });
  }
  const isValid = at === bytes.length && partition < count && [...positions.values()].every(isPosition);
  if (!isValid) return null;
  return clusterHash === hashClusterId(clusterId) && count === partitionCount ? positions : 'elsewhere';
}

function isPosition({ epoch, seq }: Version): boolean {
  return Number.isSafeInteger(epoch) && epoch >= 0 && Number.isSafeInteger(seq);
}

/** Hashes the cluster ID, to distinguish clusters without including the ID in the cursor. */
function hashClusterId(clusterId: string): number {
  return hashBytes(Buffer.from(clusterId)).high;
}
